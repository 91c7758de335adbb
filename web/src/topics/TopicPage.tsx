import { useQuery } from '@tanstack/react-query'
import { Link, useLocation, useParams } from 'wouter'
import { topics } from '../api/client'
import type { GetTopicResponse } from '../api/gen/weir/v1/topic_pb'
import { at, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { bytes, count } from '../format/format'
import { Act } from '../ui/Act'
import { Facts } from '../ui/Facts'
import { Tabs, useTab } from '../ui/Tabs'
import { Show, viewOf } from '../ui/view'
import { About } from './About'
import { kept } from './kept'
import { Publish } from './Publish'
import { Records } from './Records'

const parts = ['records', 'publish', 'about'] as const

export default function TopicPage() {
  const namespace = useNamespace()
  const { name = '' } = useParams<{ name: string }>()
  useTitle(name, 'Topics')
  const info = useQuery({ queryKey: ['topic', namespace, name], queryFn: () => topics.getTopic({ namespace, name }), refetchInterval: 10_000 })
  return <Show view={viewOf(info)}>{(t) => <Topic key={name} namespace={namespace} name={name} info={t} />}</Show>
}

function Topic({ namespace, name, info: t }: { namespace: string; name: string; info: GetTopicResponse }) {
  const [, go] = useLocation()
  const [part, show] = useTab(parts)
  const links = (names: string[]) =>
    names.map((p, i) => (
      <span key={p}>
        {i > 0 && ', '}
        <Link href={at(namespace, 'pipelines', p)}>{p}</Link>
      </span>
    ))
  return (
    <>
      <div className="head">
        <h1>
          <Link href={at(namespace, 'topics')} className="dim" style={{ textDecoration: 'none', fontWeight: 400 }}>
            Topics /
          </Link>{' '}
          {name}
        </h1>
        <div className="end">
          <Link className="button" href={`${at(namespace, 'new')}?topic=${encodeURIComponent(name)}`}>
            Create pipeline
          </Link>
          <Act label="Delete" tone="danger" sure={`Permanently delete ${name} and all its records?`} act={() => topics.deleteTopic({ namespace, name })} done={() => go(at(namespace, 'topics'))} />
        </div>
      </div>
      <Facts
        facts={[
          ['Messages', `${count(t.messages)}, ${bytes(t.bytes)}`],
          ['Retention', kept(Number(t.topic?.maxAgeMs), Number(t.topic?.maxBytes))],
          ['Partitions', String(t.topic?.partitions)],
          ['Read by', t.readBy.length ? links(t.readBy) : 'no pipelines'],
          ['Written by', t.writtenBy.length ? links(t.writtenBy) : 'clients'],
        ]}
      />
      <Tabs names={parts} chosen={part} choose={show} />
      {part === 'records' && <Records namespace={namespace} name={name} partitions={t.topic?.partitions ?? 1} />}
      {part === 'publish' && <Publish namespace={namespace} name={name} readers={t.readBy} />}
      {part === 'about' && <About info={t} />}
    </>
  )
}

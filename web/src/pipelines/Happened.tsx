import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { observe } from '../api/client'
import { HistoryEvent_Kind as Kind, type HistoryEvent } from '../api/gen/weir/v1/observe_pb'
import { at } from '../app/place'
import { ago, moment } from '../format/format'
import { Show, viewOf } from '../ui/view'
import { eventKinds } from './eventKinds'
import { recordIn } from './recordIn'

/** Happened lists failures, restarts and changes, newest first. */
export default function Happened({ namespace, name }: { namespace: string; name: string }) {
  const past = useQuery({ queryKey: ['history', namespace, name, 60], queryFn: () => observe.getHistory({ namespace, name, minutes: 60 }), refetchInterval: 10_000 })
  return (
    <Show view={viewOf(past, (h) => h.events.length === 0)} empty="No events in the last 24 hours.">
      {(h) => (
        <ol className="events card" aria-label="Events">
          {h.events.map((e, i) => (
            <Event key={`${e.kind}/${e.time?.seconds}/${i}`} namespace={namespace} event={e} />
          ))}
        </ol>
      )}
    </Show>
  )
}

function Event({ namespace, event: e }: { namespace: string; event: HistoryEvent }) {
  const [name, tone] = eventKinds[e.kind]
  const record = recordIn(e.text)
  return (
    <li>
      <span className="dim number" title={moment(e.time)}>
        {ago(e.time)}
      </span>
      <span className={`state ${tone}`}>
        {name}
        {e.kind === Kind.REVISION && ` ${e.revision}`}
      </span>
      <p>
        {e.text}
        {record && (
          <>
            {' '}
            <Link href={`${at(namespace, 'topics', record.topic)}?before=${record.sequence}&partition=${record.partition}`}>View record</Link>
          </>
        )}
      </p>
    </li>
  )
}

import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { Link } from 'wouter'
import { topics } from '../api/client'
import { Layout } from '../api/gen/weir/v1/topic_pb'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { ago } from '../format/format'
import { Act } from '../ui/Act'
import { Chips } from '../ui/Chips'
import { Gap } from '../ui/Gap'
import { has, Search } from '../ui/Search'
import { useShown } from '../ui/useShown'
import { Show, viewOf } from '../ui/view'
import { kept } from './kept'

export default function Topics() {
  const namespace = useNamespace()
  useTitle('Topics', namespace)
  const [wanted, setWanted] = useFilter('name')
  const list = useQuery({ queryKey: ['topics', namespace], queryFn: () => topics.listTopics({ namespace }), refetchInterval: 15_000 })
  const [whose, choose] = useFilter('of', 'people', true)
  const all = list.data?.topics ?? []
  const own = all.filter((t) => t.system === '')
  const rows = (whose === 'people' ? own : all.filter((t) => t.system !== '')).filter((t) => has(t.name, wanted))
  const { from, to, body } = useShown(rows.length)
  const [making, make] = useState(false)
  return (
    <>
      <div className="head">
        <h1>Topics</h1>
        <div className="end">
          <Search label="Filter by name" value={wanted} set={setWanted} />
          <button type="button" className="primary" onClick={() => make(!making)} aria-expanded={making}>
            New topic
          </button>
        </div>
      </div>
      {making && <Create namespace={namespace} done={() => make(false)} />}
      <Show view={viewOf(list, (l) => l.topics.length === 0)} empty="No topics yet. Create a topic to store records.">
        {() => (
          <>
          <Chips
            label="Topic type"
            chosen={whose}
            choose={choose}
            chips={[
              { value: 'people', name: 'User topics', count: own.length },
              { value: 'pipelines', name: 'Internal topics', count: all.length - own.length },
            ]}
          />
          <div className="scroll lines" style={{ marginTop: 12 }}>
            <table>
              <caption className="unseen">Topics</caption>
              <thead>
                <tr>
                  <th scope="col">Name</th>
                  <th scope="col" className="number" style={{ width: 100 }}>
                    Partitions
                  </th>
                  <th scope="col" className="second" style={{ width: 110 }}>
                    Layout
                  </th>
                  <th scope="col" className="second" style={{ width: '22%' }}>
                    Retention
                  </th>
                  <th scope="col" style={{ width: 130 }}>
                    Created
                  </th>
                </tr>
              </thead>
              <tbody ref={body}>
                <Gap rows={from} />
                {rows.slice(from, to).map((t) => (
                  <tr key={t.name}>
                    <td>
                      <Link href={at(namespace, 'topics', t.name)} title={t.name}>
                        {t.name}
                      </Link>
                    </td>
                    <td className="number">{t.partitions}</td>
                    <td className="second dim">{t.layout === Layout.RECORDS ? 'records' : 'frames'}</td>
                    <td className="second dim">{kept(Number(t.maxAgeMs), Number(t.maxBytes))}</td>
                    <td className="dim">{ago(t.created)}</td>
                  </tr>
                ))}
                <Gap rows={rows.length - to} />
              </tbody>
            </table>
          </div>
          </>
        )}
      </Show>
    </>
  )
}

function Create({ namespace, done }: { namespace: string; done: () => void }) {
  const [name, setName] = useState('')
  const [partitions, setPartitions] = useState(8)
  return (
    <form className="controls" onSubmit={(e) => e.preventDefault()} aria-label="New topic">
      <label>
        Name <input autoFocus value={name} onChange={(e) => setName(e.target.value)} />
      </label>
      <label>
        Partitions <input type="number" min={1} max={256} value={partitions} onChange={(e) => setPartitions(e.target.valueAsNumber || 1)} />
      </label>
      <Act label="Create" tone="primary" disabled={!name} act={() => topics.createTopic({ namespace, name, partitions })} done={done} />
    </form>
  )
}

import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { observe } from '../api/client'
import type { Standing } from '../api/gen/weir/v1/observe_pb'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { ago } from '../format/format'
import { Chips } from '../ui/Chips'
import { Gap } from '../ui/Gap'
import { Search } from '../ui/Search'
import { useNarrow } from '../ui/useNarrow'
import { useShown } from '../ui/useShown'
import { Show, viewOf } from '../ui/view'
import { PipelineRow } from './PipelineRow'
import { choose, groupOf, groups, type Group, type Order } from './standings'

const columns: { order?: Order; name: string; width?: string; className?: string }[] = [
  { order: 'name', name: 'Name', className: 'name' },
  { order: 'state', name: 'State', width: '108px', className: 'state-column' },
  { order: 'read', name: 'Throughput', width: '104px', className: 'number' },
  { name: 'Last hour', width: '116px', className: 'second' },
  { order: 'behind', name: 'Lag', width: '76px', className: 'number' },
  { order: 'dead', name: 'Dead letters (24 h)', width: '148px', className: 'number second' },
  { order: 'checkpoint', name: 'Checkpoint', width: '112px', className: 'number third' },
  { name: 'Problem', className: 'second' },
]

export function Pipelines() {
  const namespace = useNamespace()
  useTitle('Pipelines', namespace)
  const [wanted, setWanted] = useFilter('name')
  const [group, setGroup] = useFilter('state', 'all', true)
  const list = useQuery({ queryKey: ['standings', namespace], queryFn: () => observe.listStandings({ namespace }) })
  const all = list.data?.standings ?? []
  const counts = new Map<Group, number>([['all', all.length]])
  for (const s of all) counts.set(groupOf(s), (counts.get(groupOf(s)) ?? 0) + 1)
  const chosen = groups.find((g) => g === group) ?? 'all'
  return (
    <>
      <div className="head">
        <h1>Pipelines</h1>
        <div className="end">
          <Search label="Filter by name" value={wanted} set={setWanted} />
          <Link href={at(namespace, 'new')} className="button primary">
            New pipeline
          </Link>
        </div>
      </div>
      <Show view={viewOf(list, (l) => l.standings.length === 0)} empty={<Begin namespace={namespace} />}>
        {(l) => (
          <>
            <Chips
              label="State"
              chosen={chosen}
              choose={setGroup}
              chips={groups.filter((g) => counts.get(g) || g === chosen).map((g) => ({ value: g, name: g === 'all' ? 'All' : g, count: counts.get(g) ?? 0, bad: g === 'failed' || g === 'restarting' }))}
            />
            <List namespace={namespace} all={l.standings} wanted={wanted} group={chosen} />
          </>
        )}
      </Show>
    </>
  )
}

function List({ namespace, all, wanted, group }: { namespace: string; all: Standing[]; wanted: string; group: Group }) {
  const [by, sort] = useFilter('sort', 'state')
  const order = columns.find((c) => c.order === by)?.order ?? 'state'
  const rows = choose(all, wanted, group, order)
  const { from, to, body } = useShown(rows.length)
  const narrow = useNarrow(1180)
  const phone = useNarrow()
  const numbers = columns.length - 2 - (phone ? 4 : narrow ? 1 : 0)
  if (rows.length === 0) return <p className="empty">No pipelines match the filter.</p>
  return (
    <div className="scroll lines" style={{ marginTop: 12 }}>
      <table aria-rowcount={rows.length + 1}>
        <caption className="unseen">Pipelines</caption>
        <thead>
          <tr>
            {columns.map((c) => (
              <th key={c.name} scope="col" className={c.className} style={{ width: c.width }} aria-sort={c.order === order ? (order === 'name' || order === 'state' ? 'ascending' : 'descending') : undefined}>
                {c.order ? (
                  <button type="button" onClick={() => sort(c.order ?? 'state')}>
                    {c.name}
                  </button>
                ) : (
                  c.name
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody ref={body}>
          <Gap rows={from} />
          {rows.slice(from, to).map((s) => (
            <PipelineRow key={s.name} namespace={namespace} standing={s} checkpoint={ago(s.lastCheckpoint)} numbers={numbers} />
          ))}
          <Gap rows={rows.length - to} />
        </tbody>
      </table>
    </div>
  )
}

function Begin({ namespace }: { namespace: string }) {
  return (
    <>
      <p>This namespace has no pipelines yet.</p>
      <p>
        <Link href={`${at(namespace, 'new')}?template=generated`} className="button primary">
          Try a pipeline with generated data
        </Link>
      </p>
      <p>
        You can also <Link href={at(namespace, 'new')}>start from another template</Link>, run a query in <Link href={at(namespace, 'sql')}>SQL</Link>, or create a project with{' '}
        <code>weir init --lang go my-pipeline</code>.
      </p>
    </>
  )
}

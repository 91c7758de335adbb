import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { tablesOf } from '../sql/columns'
import { OpenTable } from '../ui/OpenTable'
import { has, Search } from '../ui/Search'
import { Show, viewOf } from '../ui/view'
import { ViewRows } from './ViewRows'

/** Views lists the materialized and persistent views of a namespace. Each opens to show its rows. */
export default function Views() {
  const namespace = useNamespace()
  useTitle('Views', namespace)
  const [wanted, setWanted] = useFilter('name')
  const list = useQuery({ queryKey: ['views', namespace], queryFn: () => tablesOf(namespace, 'VIEWS'), refetchInterval: 15_000 })
  const empty = (
    <p>
      No views yet. <Link href={at(namespace, 'new')}>Create a pipeline</Link> with CREATE MATERIALIZED VIEW to keep a query result up to date.
    </p>
  )
  return (
    <>
      <div className="head">
        <h1>Views</h1>
        <div className="end">
          <Search label="Filter by name" value={wanted} set={setWanted} />
        </div>
      </div>
      <Show view={viewOf(list, (names) => names.length === 0)} empty={empty}>
        {(names) => (
          <OpenTable caption="Views" rows={names.filter((name) => has(name, wanted))} rowKey={(name) => name} columns={[{ name: 'Name', opens: true, cell: (name) => name }]}>
            {(name) => <ViewRows namespace={namespace} name={name} />}
          </OpenTable>
        )}
      </Show>
    </>
  )
}

import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { functions } from '../api/client'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { has, Search } from '../ui/Search'
import { State } from '../ui/State'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { Quarantine } from './Quarantine'

export default function Functions() {
  const namespace = useNamespace()
  useTitle('Functions', namespace)
  const [wanted, setWanted] = useFilter('name')
  const list = useQuery({ queryKey: ['functions', namespace], queryFn: () => functions.listFunctions({ namespace }), refetchInterval: 15_000 })
  return (
    <>
      <div className="head">
        <h1>Stateful functions</h1>
        <div className="end">
          <Search label="Filter by type" value={wanted} set={setWanted} />
        </div>
      </div>
      <Show view={viewOf(list, (l) => l.functions.length === 0)} empty="This namespace has no stateful functions.">
        {(l) => (
          <>
            <Table
              caption="Function types"
              rows={l.functions.filter((f) => has(f.type, wanted))}
              rowKey={(f) => f.type}
              columns={[
                { name: 'Type', cell: (f) => <Link href={at(namespace, 'functions', ...f.type.split('/'))}>{f.type}</Link> },
                { name: 'Pipeline', cell: (f) => <Link href={at(namespace, 'pipelines', f.pipeline)}>{f.pipeline}</Link> },
                { name: 'State', cell: (f) => <State name={f.state} /> },
                { name: 'Implementation', cell: (f) => f.remote || (f.module && `${f.module}, ${f.function}`) },
              ]}
            />
            <h2>Quarantine</h2>
            <Quarantine namespace={namespace} />
          </>
        )}
      </Show>
    </>
  )
}

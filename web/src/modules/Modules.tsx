import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { modules } from '../api/client'
import { at, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { ago, bytes } from '../format/format'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { Upload } from './Upload'

export default function Modules() {
  const namespace = useNamespace()
  useTitle('Modules', namespace)
  const list = useQuery({ queryKey: ['modules', namespace], queryFn: () => modules.listModules({ namespace }) })
  return (
    <>
      <h1>Modules</h1>
      <Upload namespace={namespace} />
      <Show view={viewOf(list, (l) => l.modules.length === 0)} empty="No modules yet. A module is a WebAssembly file that contains functions.">
        {(l) => (
          <Table
            caption="Modules"
            rows={l.modules}
            rowKey={(m) => m.name}
            columns={[
              { name: 'Name', cell: (m) => <Link href={at(namespace, 'modules', m.name)}>{m.name}</Link> },
              { name: 'Latest version', cell: (m) => <code>{m.digest.slice(0, 19)}</code> },
              { name: 'Versions', number: true, cell: (m) => m.versions.length },
              { name: 'Size', number: true, cell: (m) => bytes(m.sizeBytes) },
              { name: 'Pushed', cell: (m) => ago(m.pushed) },
            ]}
          />
        )}
      </Show>
    </>
  )
}

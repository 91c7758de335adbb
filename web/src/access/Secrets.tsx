import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { system } from '../api/client'
import { secrets } from '../api/more'
import { useFilter } from '../app/place'
import { ago } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'

/** Secrets manages secrets. Pipelines refer to them by name, and users cannot read their values. */
export function Secrets() {
  const [namespace, choose] = useFilter('namespace', 'default')
  const spaces = useQuery({ queryKey: ['namespaces'], queryFn: () => system.listNamespaces({}) })
  const list = useQuery({ queryKey: ['secrets', namespace], queryFn: () => secrets.listSecrets({ namespace }) })
  const [name, setName] = useState('')
  const [value, setValue] = useState('')
  return (
    <>
      <form className="controls" onSubmit={(e) => e.preventDefault()} aria-label="Set a secret">
        <label>
          Namespace{' '}
          <select value={namespace} onChange={(e) => choose(e.target.value)}>
            {[...new Set([namespace, ...(spaces.data?.namespaces.map((n) => n.name) ?? [])])].map((n) => (
              <option key={n}>{n}</option>
            ))}
          </select>
        </label>
        <label>
          Name <input value={name} onChange={(e) => setName(e.target.value)} />
        </label>
        <label>
          Value <input type="password" autoComplete="off" value={value} onChange={(e) => setValue(e.target.value)} />
        </label>
        <Act label="Set" disabled={!name || !value} act={() => secrets.setSecret({ namespace, name, value: new TextEncoder().encode(value) })} done={() => setValue('')} />
      </form>
      <Show view={viewOf(list, (l) => l.secrets.length === 0)} empty="No secrets. Reference a secret in a pipeline as ${secret:NAME}.">
        {(l) => (
          <Table
            caption="Secrets"
            rows={l.secrets}
            rowKey={(s) => s.name}
            columns={[
              { name: 'Name', cell: (s) => <code>{s.name}</code> },
              { name: 'Updated', cell: (s) => ago(s.set) },
              { name: 'Created', cell: (s) => ago(s.created) },
              { name: '', cell: (s) => <Act label="Delete" tone="danger" sure="The value cannot be restored. A secret that is in use is not deleted." act={() => secrets.deleteSecret({ namespace, name: s.name })} /> },
            ]}
          />
        )}
      </Show>
    </>
  )
}

import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { Link } from 'wouter'
import { system } from '../api/client'
import type { Namespace, NamespaceLimits } from '../api/gen/weir/v1/system_pb'
import { at } from '../app/place'
import { ago, bytes, count } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { Limits } from './Limits'

/** Namespaces lists the namespaces, which isolate topics, modules and pipelines and have their own limits. */
export function Namespaces() {
  const list = useQuery({ queryKey: ['namespaces'], queryFn: () => system.listNamespaces({}) })
  const [name, setName] = useState('')
  const [limited, limit] = useState('')
  const chosen = list.data?.namespaces.find((n) => n.name === limited)
  return (
    <>
      <Show view={viewOf(list)}>
        {(l) => (
          <Table
            caption="Namespaces"
            rows={l.namespaces}
            rowKey={(n) => n.name}
            columns={[
              { name: 'Name', cell: (n) => <Link href={at(n.name, 'pipelines')}>{n.name}</Link> },
              { name: 'Pipelines', number: true, cell: (n) => <Use of={n} limit="pipelines" /> },
              { name: 'Slots', number: true, cell: (n) => <Use of={n} limit="slots" /> },
              { name: 'Modules', number: true, cell: (n) => <Use of={n} limit="modules" /> },
              { name: 'Module storage', number: true, cell: (n) => <Use of={n} limit="moduleBytes" /> },
              { name: 'Topics', number: true, cell: (n) => n.topics },
              { name: 'Created', cell: (n) => ago(n.created) || 'built in' },
              {
                name: '',
                cell: (n) => (
                  <span className="line">
                    <button type="button" aria-label={`Limits of ${n.name}`} aria-expanded={n.name === limited} onClick={() => limit(n.name === limited ? '' : n.name)}>
                      Limits
                    </button>
                    {n.created && n.topics + n.modules + n.pipelines === 0 && <Act label="Delete" tone="danger" sure={`Delete ${n.name}?`} act={() => system.deleteNamespace({ name: n.name })} />}
                  </span>
                ),
              },
            ]}
          />
        )}
      </Show>
      {chosen && <Limits key={chosen.name} of={chosen} done={() => limit('')} />}
      <form className="controls" onSubmit={(e) => e.preventDefault()} aria-label="New namespace">
        <label>
          New namespace <input value={name} onChange={(e) => setName(e.target.value)} />
        </label>
        <Act label="Create" disabled={!name} act={() => system.createNamespace({ name })} done={() => setName('')} />
      </form>
    </>
  )
}

function Use({ of, limit }: { of: Namespace; limit: keyof Pick<NamespaceLimits, 'pipelines' | 'slots' | 'modules' | 'moduleBytes'> }) {
  const used = Number(of.used?.[limit] ?? 0)
  const most = Number(of.limits?.[limit] ?? 0)
  const show = limit === 'moduleBytes' ? bytes : count
  return (
    <span className={most > 0 && used > 0.9 * most ? 'hot' : undefined}>
      {show(used)}
      {most > 0 && ` of ${show(most)}`}
    </span>
  )
}

import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { has, Search } from '../ui/Search'
import { Show, viewOf } from '../ui/view'
import { columnsOf, quoted, tablesOf } from './columns'

const listed = 200 // tables at a time

export function previewOf(table: string): string {
  return `SELECT * FROM ${quoted(table)} LIMIT 100`
}

/** TableBrowser lists the topics, tables and views that a query can read, with their columns. */
export function TableBrowser({ namespace, preview }: { namespace: string; preview: (table: string) => void }) {
  const [wanted, setWanted] = useState('')
  const [open, setOpen] = useState('')
  const tables = useQuery({ queryKey: ['tables', namespace], queryFn: () => tablesOf(namespace), refetchInterval: false })
  return (
    <section className="card table-browser" aria-label="Tables">
      <Search label="Filter tables" value={wanted} set={setWanted} />
      <Show view={viewOf(tables, (names) => names.length === 0)} empty="No tables yet.">
        {(names) => {
          const matching = names.filter((name) => has(name, wanted))
          return (
            <ul>
              {matching.slice(0, listed).map((name) => (
                <li key={name}>
                  <div className="line">
                    <button type="button" className="quiet" aria-expanded={name === open} onClick={() => setOpen(name === open ? '' : name)}>
                      {name}
                    </button>
                    <button type="button" className="quiet small" aria-label={`Preview ${name}`} onClick={() => preview(name)}>
                      Preview
                    </button>
                  </div>
                  {name === open && <Columns namespace={namespace} table={name} />}
                </li>
              ))}
              {matching.length > listed && <li className="dim">{matching.length - listed} more; use the filter</li>}
            </ul>
          )
        }}
      </Show>
    </section>
  )
}

function Columns({ namespace, table }: { namespace: string; table: string }) {
  const columns = useQuery({ queryKey: ['columns', namespace, table], queryFn: () => columnsOf(namespace, table), refetchInterval: false, retry: false })
  return (
    <Show view={viewOf(columns)}>
      {(list) => (
        <ul className="small" aria-label={`Columns of ${table}`}>
          {list.map((c) => (
            <li key={c.name}>
              {c.name} <span className="dim">{c.type}</span>
            </li>
          ))}
        </ul>
      )}
    </Show>
  )
}

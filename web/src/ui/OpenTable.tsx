import { useState, type ReactNode } from 'react'

export interface OpenColumn<T> {
  name: string
  width?: string
  className?: string
  /** Marks the column that expands and collapses the row from the keyboard. */
  opens?: boolean
  cell: (row: T) => ReactNode
}

interface Props<T> {
  caption: string
  columns: OpenColumn<T>[]
  rows: readonly T[]
  rowKey: (row: T) => string
  /** Renders the content of an expanded row. */
  children: (row: T) => ReactNode
}

/** OpenTable is a table with expandable rows. */
export function OpenTable<T>({ caption, columns, rows, rowKey, children }: Props<T>) {
  const [open, setOpen] = useState<ReadonlySet<string>>(new Set())
  const toggle = (key: string) =>
    setOpen((old) => {
      const next = new Set(old)
      if (!next.delete(key)) next.add(key)
      return next
    })
  return (
    <div className="scroll lines" tabIndex={0} role="region" aria-label={caption}>
      <table>
        <caption className="unseen">{caption}</caption>
        <thead>
          <tr>
            {columns.map((c) => (
              <th key={c.name} scope="col" className={c.className} style={{ width: c.width }}>
                {c.name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => {
            const key = rowKey(row)
            return <Row key={key} columns={columns} row={row} open={open.has(key)} toggle={() => toggle(key)} more={children} />
          })}
        </tbody>
      </table>
    </div>
  )
}

function Row<T>({ columns, row, open, toggle, more }: { columns: OpenColumn<T>[]; row: T; open: boolean; toggle: () => void; more: (row: T) => ReactNode }) {
  return (
    <>
      <tr className="opens" onClick={toggle}>
        {columns.map((c) => (
          <td key={c.name} className={c.className}>
            {c.opens ? (
              <button type="button" className="quiet" aria-expanded={open}>
                {c.cell(row)}
              </button>
            ) : (
              c.cell(row)
            )}
          </td>
        ))}
      </tr>
      {open && (
        <tr className="more">
          <td colSpan={columns.length}>{more(row)}</td>
        </tr>
      )}
    </>
  )
}

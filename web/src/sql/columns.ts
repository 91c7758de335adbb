import { all } from './run'

export interface Column {
  name: string
  type: string
}

/** quoted returns name as a quoted SQL identifier. */
export function quoted(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``
}

/** literal returns text as a SQL string literal. */
export function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}

/** columnsOf returns the columns of a table, a view or a topic, with their SQL types. */
export async function columnsOf(namespace: string, table: string): Promise<Column[]> {
  const { rows } = await all(namespace, `DESCRIBE ${quoted(table)}`)
  return rows.map((row) => {
    const [name, type] = JSON.parse(row) as string[]
    return { name: name ?? '', type: type ?? 'STRING' }
  })
}

/** tablesOf lists everything that a query can read, or only the views. */
export async function tablesOf(namespace: string, kind: 'TABLES' | 'VIEWS' = 'TABLES'): Promise<string[]> {
  const { rows } = await all(namespace, `SHOW ${kind}`)
  return rows.map((row) => (JSON.parse(row) as string[])[0] ?? '')
}

/** declarationOf returns the CREATE TABLE statement with which a pipeline reads a materialized view, or the CREATE VIEW statement of a persistent view. */
export async function declarationOf(namespace: string, view: string, kind: 'TABLE' | 'VIEW' = 'TABLE'): Promise<string> {
  const { rows } = await all(namespace, `SHOW CREATE ${kind} ${quoted(view)}`)
  return (JSON.parse(rows[0] ?? '[]') as string[])[0] ?? ''
}

import { query } from '../api/more'
import type { GraphOperator, IncompleteResult } from '../api/gen/weir/v1/pipeline_pb'
import type { QueryColumn } from '../api/gen/weir/v1/query_pb'

/** Answer is the result that a query has returned so far. */
export interface Answer {
  columns: QueryColumn[]
  rows: string[] // each a JSON array
  notes: string[]
  incomplete: IncompleteResult[]
  refused: bigint
  reason: string
  graph: GraphOperator[]
  /** The result is a changelog, which can contain retractions. */
  changes: boolean
  /** The query is continuous. */
  follows: boolean
  /** The number of rows in the result, which can exceed the number that is kept. */
  total: number
}

const newestRows = 1000 // kept of a continuous query
const firstRows = 100_000 // kept of a bounded query, for export

const nothing: Answer = { columns: [], rows: [], notes: [], incomplete: [], refused: 0n, reason: '', graph: [], changes: false, follows: false, total: 0 }

// The API's numbers for the row kinds that are retractions.
const takesBack = new Set([1, 3])

/** apply appends inserted rows and removes retracted ones. The newest rows come last. */
export function apply(rows: string[], more: readonly string[], kinds: Uint8Array): string[] {
  const out = [...rows]
  more.forEach((row, i) => {
    if (!takesBack.has(kinds[i] ?? 0)) {
      out.push(row)
      return
    }
    const old = out.lastIndexOf(row)
    if (old >= 0) out.splice(old, 1)
  })
  return out.slice(-newestRows)
}

/** netRows returns by how many rows a response grows the result. */
export function netRows(rows: number, kinds: Uint8Array): number {
  return rows - 2 * kinds.filter((kind) => takesBack.has(kind)).length
}

/** append adds rows of a bounded query. The first ones are kept, because the result may be sorted. */
export function append(rows: string[], more: readonly string[], limit = firstRows): string[] {
  return more.length === 0 || rows.length >= limit ? rows : rows.concat(more.slice(0, limit - rows.length))
}

/** run runs a query, and passes the result so far to a callback after each response until the query ends. */
export async function run(namespace: string, sql: string, follow: boolean, signal: AbortSignal, tell: (answer: Answer) => void): Promise<void> {
  let so: Answer = nothing
  for await (const a of query.run({ namespace, sql, follow }, { signal })) {
    so = {
      columns: a.columns.length > 0 ? a.columns : so.columns,
      rows: follow ? apply(so.rows, a.rows, a.kinds) : append(so.rows, a.rows),
      notes: [...so.notes, ...a.notes],
      incomplete: [...so.incomplete, ...a.incomplete],
      refused: a.rejectedRows > 0n ? a.rejectedRows : so.refused,
      reason: a.reason || so.reason,
      graph: a.graph.length > 0 ? a.graph : so.graph,
      changes: so.changes || a.changes,
      follows: follow,
      total: so.total + netRows(a.rows.length, a.kinds),
    }
    tell(so)
  }
}

/** define runs persistent definitions, and returns a row for each. */
export async function define(namespace: string, sql: string, signal: AbortSignal): Promise<Answer> {
  const { done, notes } = await query.defineTables({ namespace, sql }, { signal })
  const columns: QueryColumn[] = [{ $typeName: 'weir.v1.QueryColumn', name: 'result', type: 'STRING' }]
  return { ...nothing, columns, notes, rows: done.map((line) => JSON.stringify([line])), total: done.length }
}

/** all returns the complete result of a short query. */
export async function all(namespace: string, sql: string, signal = new AbortController().signal): Promise<Answer> {
  let last = nothing
  await run(namespace, sql, false, signal, (a) => (last = a))
  return last
}

// Rows whose columns are derived from types.
import { type int64, keyed, map } from "weir"

interface Visit {
  user: string
  page?: string
  ms: int64
}
interface Total {
  count: number
}
type Long = { page: string | null; seconds: number }

export const count = keyed<Visit, Total>("user", (row, total, out) => out.emit({ user: row.user, visits: ++total.count }))

export const long = map<Visit, Long>(({ page, ms }) => (ms < 1000 ? null : { page: page ?? null, seconds: ms / 1000 }))

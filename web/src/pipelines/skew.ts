import { percent } from '../format/format'

const few = 1000 // the minimum number of records for shares to be significant

/** skewOf returns a warning if one task processes far more records than the others, and otherwise an empty string. */
export function skewOf(records: readonly number[]): string {
  const all = records.reduce((a, b) => a + b, 0)
  const most = Math.max(...records, 0)
  if (records.length < 2 || all < few || most < (2 * all) / records.length) return ''
  return `Data skew: task ${records.indexOf(most)} processes ${percent(most / all)} of all records. The cause is a hot key or too few distinct keys.`
}

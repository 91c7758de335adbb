import { percent } from '../format/format'

const few = 1000 // records, from which on shares say something

/** skewOf says whether one task has far more to do than the others; empty if none has. */
export function skewOf(records: readonly number[]): string {
  const all = records.reduce((a, b) => a + b, 0)
  const most = Math.max(...records, 0)
  if (records.length < 2 || all < few || most < (2 * all) / records.length) return ''
  return `Data skew: task ${records.indexOf(most)} processes ${percent(most / all)} of all records. The cause is a hot key or too few distinct keys.`
}

import type { CodeNumbers, OperatorStatus } from '../api/gen/weir/v1/pipeline_pb'
import { count, duration } from '../format/format'
import { Table } from '../ui/Table'
import { some } from './Operators'

/** shareOf formats a share of the keys, which the API reports in parts per 10,000. */
export function shareOf(keys: number): string {
  return `${keys / 100}% of keys`
}

function each(n: CodeNumbers): string {
  if (n.records === 0n) return ''
  const micros = Number(n.nanos) / Number(n.records) / 1000
  return micros < 1000 ? `${micros.toFixed(micros < 10 ? 1 : 0)} µs` : duration(micros / 1000)
}

interface Row {
  operator: string
  code: string
  numbers: CodeNumbers
}

/** Canary compares the keys that run the new code with the keys that run the baseline. */
export function Canary({ operators }: { operators: OperatorStatus[] }) {
  const rows = operators.flatMap((o): Row[] =>
    o.canary && o.others
      ? [
          { operator: o.operator, code: 'canary', numbers: o.canary },
          { operator: o.operator, code: 'baseline', numbers: o.others },
        ]
      : [],
  )
  if (rows.length === 0) return null
  return (
    <>
      <h2>Canary</h2>
      <Table
        caption="Canary"
        rows={rows}
        rowKey={(r) => `${r.operator} ${r.code}`}
        columns={[
          { name: 'Function', cell: (r) => r.operator },
          { name: 'Version', cell: (r) => r.code },
          { name: 'Records', number: true, cell: (r) => count(r.numbers.records) },
          { name: 'Dead letters', number: true, cell: (r) => some(r.numbers.deadLetters) },
          { name: 'Time per record', number: true, cell: (r) => each(r.numbers) },
        ]}
      />
    </>
  )
}

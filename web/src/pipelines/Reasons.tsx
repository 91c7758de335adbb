import { useState } from 'react'
import type { DeadLetterReason, GraphOperator } from '../api/gen/weir/v1/pipeline_pb'
import { ago, count } from '../format/format'
import { Table } from '../ui/Table'
import { OperatorLink } from './OperatorSql'

const few = 12

/** Reasons lists why records were rejected, most frequent first. Selecting a reason filters the dead letters. */
export function Reasons({ reasons, graph, chosen, choose }: { reasons: DeadLetterReason[]; graph: GraphOperator[]; chosen: string; choose: (reason: string) => void }) {
  const [every, setEvery] = useState(false)
  if (reasons.length < 2 && !chosen) return null
  const more = chosen || every ? 0 : reasons.length - few
  return (
    <>
      <Table
        caption="Reasons"
        rows={chosen ? reasons.filter((r) => r.reason === chosen) : reasons.slice(0, more > 0 ? few : undefined)}
        rowKey={(r) => r.reason}
        columns={[
          { name: 'Records', number: true, cell: (r) => count(r.letters) },
          { name: 'Not replayed', number: true, cell: (r) => (r.open > 0n ? <b className="hot">{count(r.open)}</b> : <span className="good">0</span>) },
          {
            name: 'Reason',
            cell: (r) => (
              <button type="button" className="quiet" style={{ whiteSpace: 'normal', textAlign: 'left' }} aria-pressed={r.reason === chosen} onClick={() => choose(r.reason === chosen ? '' : r.reason)}>
                {r.reason}
              </button>
            ),
          },
          { name: 'Operator', className: 'second', cell: (r) => <OperatorLink graph={graph} id={r.operator} /> },
          { name: 'Last seen', number: true, className: 'second', cell: (r) => ago(r.newest) },
          {
            name: '',
            cell: (r) =>
              r.reason === chosen && (
                <button type="button" onClick={() => choose('')}>
                  All reasons
                </button>
              ),
          },
        ]}
      />
      {more > 0 && (
        <button type="button" className="quiet small" onClick={() => setEvery(true)}>
          Show {more} more
        </button>
      )}
    </>
  )
}

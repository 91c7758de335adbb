import { useQuery } from '@tanstack/react-query'
import { pipelines } from '../api/client'
import type { PipelineRevision } from '../api/gen/weir/v1/pipeline_pb'
import { ago, moment } from '../format/format'
import { Act } from '../ui/Act'
import { Facts } from '../ui/Facts'
import { OpenTable } from '../ui/OpenTable'
import { Show, viewOf } from '../ui/view'
import { TextDifference } from './TextDifference'
import { shareOf } from './Canary'
import type { Part } from './difference'

/** partsOf parses the diff lines that the API returns. */
function partsOf(changes: readonly string[]): Part[] {
  return changes.map((line) => ({ kind: line.startsWith('+') ? 'added' : line.startsWith('-') ? 'removed' : 'same', text: line.replace(/^[+-] ?/, '') }))
}

function summary(r: PipelineRevision): string {
  if (r.failed) return `rolled back: ${r.failed}`
  if (r.rollbackTo > 0n) return `rollback to revision ${r.rollbackTo}`
  if (r.canary > 0) return `canary on ${shareOf(r.canary)}`
  const lines = r.changes.filter((c) => /^[+~-]/.test(c))
  return lines.length > 0 ? `${lines.length} ${lines.length === 1 ? 'line' : 'lines'}: ${lines[0] ?? ''}` : ''
}

/** Revisions lists the revisions with their authors and changes. The user can roll back to any of them. */
export default function Revisions({ namespace, name }: { namespace: string; name: string }) {
  const list = useQuery({ queryKey: ['revisions', namespace, name], queryFn: () => pipelines.listRevisions({ namespace, name }), refetchInterval: 15_000 })
  return (
    <Show view={viewOf(list, (l) => l.revisions.length === 0)} empty="No revisions.">
      {(l) => (
        <OpenTable
          caption="Revisions"
          rows={l.revisions}
          rowKey={(r) => String(r.revision)}
          columns={[
            { name: 'Revision', width: '100px', className: 'number', cell: (r) => String(r.revision) },
            { name: 'Applied', width: '130px', cell: (r) => <span title={moment(r.applied)}>{ago(r.applied)}</span> },
            { name: 'State', width: '120px', cell: (r) => <span className={`state ${r.failed ? 'bad' : r.current ? 'good' : 'rest'}`}>{r.failed ? 'rolled back' : r.current ? 'current' : 'previous'}</span> },
            { name: 'Applied by', width: '14%', className: 'second', cell: (r) => r.by },
            { name: 'Changes', opens: true, cell: (r) => summary(r) || <span className="dim">show details</span> },
          ]}
        >
          {(r) => (
            <>
              {r.failed && <p className="bad">{r.failed}</p>}
              <Facts
                facts={[
                  ['Parallelism', String(r.parallelism)],
                  ['Modules', r.modules.map((m) => m.slice(0, m.indexOf(':') + 13)).join(', ')],
                ]}
              />
              {r.changes.length > 0 ? <TextDifference parts={partsOf(r.changes)} /> : <p className="dim">No diff is available for this revision.</p>}
              {!r.current && r.canary === 0 && <Act label={`Roll back to revision ${r.revision}`} sure="The revision is applied again with its original module versions. Views and keyed sinks are backfilled if their query differs." act={() => pipelines.rollbackPipeline({ namespace, name, revision: r.revision })} />}
            </>
          )}
        </OpenTable>
      )}
    </Show>
  )
}

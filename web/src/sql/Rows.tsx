import { download } from '../pipelines/save'
import { ProblemBox } from '../ui/view'
import { cellsOf } from './cells'
import { csvOf } from './csv'
import type { Answer } from './run'
import type { Asked } from './useAnswer'

export const shownRows = 300

const exact = (n: number | bigint) => n.toLocaleString('en-US')

/** Rows shows the result of a query: its first rows, or the newest ones of a continuous query. */
export function Rows({ answer, running, problem }: Pick<Asked, 'answer' | 'running' | 'problem'>) {
  if (problem) return <ProblemBox problem={problem} />
  if (!answer) return running ? <p className="dim appears">Running …</p> : <p className="empty">Run a query to see its results here.</p>
  const { total } = answer
  const csv = () => new Blob(['\uFEFF', csvOf(answer.columns.map((c) => c.name), answer.rows)], { type: 'text/csv;charset=utf-8' })
  return (
    <>
      <div className="controls">
        <span className="dim" role="status">
          {exact(total)} {total === 1 ? 'row' : 'rows'}
          {running && ' so far'}
          {total > shownRows ? `, showing the ${answer.follows ? 'newest' : 'first'} ${shownRows}` : answer.follows && total > 1 && ', newest first'}
        </span>
        {answer.rows.length > 0 && (
          <button type="button" disabled={running && !answer.follows} onClick={() => download('result.csv', csv())}>
            Export CSV{total > answer.rows.length && ` (${answer.follows ? 'newest' : 'first'} ${exact(answer.rows.length)} rows)`}
          </button>
        )}
      </div>
      <ResultTable answer={answer} label="Rows" />
    </>
  )
}

/** ResultTable shows the rows of a result, followed by the server's notes. */
export function ResultTable({ answer, label }: { answer: Answer; label: string }) {
  const rows = answer.follows ? answer.rows.slice(-shownRows).reverse() : answer.rows.slice(0, shownRows)
  return (
    <>
      {answer.refused > 0n && (
        <p className="hot">
          {exact(answer.refused)} {answer.refused === 1n ? 'row was' : 'rows were'} skipped. First error: {answer.reason}
        </p>
      )}
      {answer.columns.length > 0 && rows.length > 0 && (
        <div className="scroll" tabIndex={0} role="region" aria-label={label}>
          <table>
            <thead>
              <tr>
                {answer.columns.map((c) => (
                  <th key={c.name} scope="col" title={c.type} className={/^(\w*INT|DECIMAL|DOUBLE|FLOAT)\b/.test(c.type) ? 'number' : undefined}>
                    {c.name} <span className="dim">{c.type.toLowerCase()}</span>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map((row, i) => (
                <tr key={i}>
                  {cellsOf(row).map(({ kind, text }, k) => (
                    <td key={k} className={kind === 'number' ? 'number' : undefined} style={{ whiteSpace: 'pre-wrap' }}>
                      {kind === 'null' ? <span className="dim">null</span> : text}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {answer.incomplete.map((r, i) => (
        <p key={i} className="hot small">
          Warning: {r.message}
        </p>
      ))}
      {answer.notes.map((n) => (
        <p key={n} className="dim small">
          {n}
        </p>
      ))}
    </>
  )
}

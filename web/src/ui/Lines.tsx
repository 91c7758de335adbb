import type { LogLine } from '../api/gen/weir/v1/pipeline_pb'
import { moment } from '../format/format'

/** Lines shows log lines. `from` is the number of the first, so that a line keeps its React key when older ones are dropped. */
export function Lines({ lines, from = 0 }: { lines: readonly LogLine[]; from?: number }) {
  return lines.map((l, i) => (
    <p key={from + i} className={l.level}>
      <span className="dim">{moment(l.time).slice(11)}</span> <span className="held">{l.operator && `${l.operator}/${l.task}`}</span> {l.text}
    </p>
  ))
}

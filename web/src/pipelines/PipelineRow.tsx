import { memo } from 'react'
import { Link } from 'wouter'
import type { Standing } from '../api/gen/weir/v1/observe_pb'
import { at } from '../app/place'
import { count, rate } from '../format/format'
import { Spark } from '../ui/Spark'
import { State } from '../ui/State'
import { brief, rests } from './standings'

interface Props {
  namespace: string
  standing: Standing
  checkpoint: string // the age of the last checkpoint
  numbers: number // the number of metric columns after the state; a pipeline without metrics shows its problem there
}

function problemOf(s: Standing): string {
  return s.error || s.waiting || s.incomplete.map((r) => r.message).join('; ')
}

/** same reports whether two statuses render as the same row. */
function same(a: Standing, b: Standing): boolean {
  return (
    a === b ||
    (a.state === b.state && a.asleep === b.asleep && a.readRate === b.readRate && a.lagRecords === b.lagRecords && a.deadLetters === b.deadLetters &&
      a.error === b.error && a.waiting === b.waiting && problemOf(a) === problemOf(b) && a.recent.length === b.recent.length && a.recent.every((v, i) => v === b.recent[i]))
  )
}

export const PipelineRow = memo(
  function PipelineRow({ namespace, standing: s, checkpoint, numbers }: Props) {
    const problem = problemOf(s)
    return (
      <tr>
        <td>
          <Link href={at(namespace, 'pipelines', s.name)} title={s.name}>
            {s.name}
          </Link>
        </td>
        <td className="state-column">
          <State name={s.state} asleep={s.asleep} held={s.waiting !== ''} />
        </td>
        {rests(s) || ((s.error || s.waiting) && numbers === 2) ? (
          <td colSpan={numbers} title={problem} className={s.error ? 'bad' : 'hot'}>
            {brief(problem)}
          </td>
        ) : (
          <Numbers standing={s} checkpoint={checkpoint} problem={problem} />
        )}
      </tr>
    )
  },
  (before, now) => before.namespace === now.namespace && before.checkpoint === now.checkpoint && before.numbers === now.numbers && same(before.standing, now.standing),
)

function Numbers({ standing: s, checkpoint, problem }: { standing: Standing; checkpoint: string; problem: string }) {
  const quiet = s.readRate === 0
  return (
    <>
      <td className={quiet ? 'number dim' : 'number'}>{quiet ? '–' : rate(s.readRate)}</td>
      <td className="second">
        <Spark values={s.recent} />
      </td>
      <td className="number">{s.lagRecords > 0n ? count(s.lagRecords) : <span className="dim">–</span>}</td>
      <td className="number second">{s.deadLetters > 0n ? <span className="hot">{count(s.deadLetters)}</span> : <span className="dim">–</span>}</td>
      <td className="number third">{checkpoint || <span className="dim">–</span>}</td>
      <td className="second" title={problem}>
        <span className={s.error ? 'bad' : 'hot'}>{brief(problem)}</span>
      </td>
    </>
  )
}

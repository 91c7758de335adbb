import { percent } from '../format/format'

/** The shares of time from which an operator counts as a bottleneck or as backpressured. */
export const much = { busy: 0.8, held: 0.4 }

/** Load shows the shares of time for which tasks are busy and backpressured. */
export function Load({ busy, held }: { busy: number; held: number }) {
  const says = `busy ${percent(busy)}, backpressured ${percent(held)}`
  return (
    <span className="load" role="img" aria-label={says} title={says}>
      <span className={busy >= much.busy ? 'hot' : 'work'} style={{ width: `${busy * 100}%` }} />
      <span className="held" style={{ width: `${held * 100}%` }} />
    </span>
  )
}

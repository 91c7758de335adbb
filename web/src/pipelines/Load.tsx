import { percent } from '../format/format'

/** From this share of the time on, something holds a pipeline back. */
export const much = { busy: 0.8, held: 0.4 }

/** Load is how tasks spend their time: at work, or waiting for those that take what they give. */
export function Load({ busy, held }: { busy: number; held: number }) {
  const says = `busy ${percent(busy)}, backpressured ${percent(held)}`
  return (
    <span className="load" role="img" aria-label={says} title={says}>
      <span className={busy >= much.busy ? 'hot' : 'work'} style={{ width: `${busy * 100}%` }} />
      <span className="held" style={{ width: `${held * 100}%` }} />
    </span>
  )
}

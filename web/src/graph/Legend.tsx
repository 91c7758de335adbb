/** Legend explains the colors of a graph. */
export function Legend({ folded, every, setEvery, live }: { folded: number; every: boolean; setEvery: (on: boolean) => void; live: boolean }) {
  if (!live && folded === 0) return null
  return (
    <div className="legend">
      {live && (
        <>
          <span>
            <i className="work" />
            Active
          </span>
          <span>
            <i className="hot" />
            Busy (bottleneck)
          </span>
          <span>
            <i className="held" />
            Backpressured
          </span>
          <span>
            <i className="rest" />
            Idle
          </span>
        </>
      )}
      {folded > 0 && (
        <label>
          <input type="checkbox" checked={every} onChange={(e) => setEvery(e.target.checked)} /> Show {folded} internal {folded === 1 ? 'operator' : 'operators'}
        </label>
      )}
    </div>
  )
}

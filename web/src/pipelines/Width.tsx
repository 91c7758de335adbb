import { useState } from 'react'
import { pipelines } from '../api/client'
import type { Pipeline } from '../api/gen/weir/v1/pipeline_pb'
import { ago } from '../format/format'
import { Act } from '../ui/Act'

/** Width shows a pipeline's parallelism. The user can change it unless autoscaling is enabled. */
export function Width({ pipeline: p }: { pipeline: Pipeline }) {
  const [next, set] = useState<number>()
  const now = p.runningParallelism || p.parallelism
  if (p.autoscaling) {
    const { min, max, cause, since } = p.autoscaling
    return (
      <span title={cause}>
        {now} (autoscaling from {min} to {max})
        {cause && (
          <span className="dim">
            {' '}
            · {cause} {since && `(${ago(since)})`}
          </span>
        )}
      </span>
    )
  }
  if (next === undefined) {
    return (
      <>
        {now}{' '}
        <button type="button" className="quiet" onClick={() => set(p.parallelism)}>
          Change
        </button>
      </>
    )
  }
  return (
    <span className="act">
      <input type="number" aria-label="Parallelism" min={1} max={256} autoFocus value={next} onChange={(e) => set(e.target.valueAsNumber || 1)} />
      <Act label="Rescale" tone="primary" disabled={next === p.parallelism} act={() => pipelines.rescalePipeline({ namespace: p.namespace, name: p.name, parallelism: next })} done={() => set(undefined)} />
      <button type="button" onClick={() => set(undefined)}>
        Cancel
      </button>
    </span>
  )
}

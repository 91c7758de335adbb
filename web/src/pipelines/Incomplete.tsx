import { pipelines } from '../api/client'
import type { IncompleteResult } from '../api/gen/weir/v1/pipeline_pb'
import { Act } from '../ui/Act'

/** Incomplete names the views and sinks that lack rows, and offers to acknowledge them. The diagnosis shows the counts. */
export function Incomplete({ namespace, name, results }: { namespace: string; name: string; results: IncompleteResult[] }) {
  const known = results.filter((r) => !r.unknown)
  if (known.length === 0) return null
  return (
    <section aria-label="Incomplete results">
      <span className="hot">Incomplete: {known.map((r) => `${r.kind} ${r.name}`).join(', ')}</span>{' '}
      <Act
        label="Acknowledge"
        sure="The missing rows are no longer reported, except for stored dead letters."
        act={() => pipelines.acknowledgeIncomplete({ namespace, name })}
      />
    </section>
  )
}

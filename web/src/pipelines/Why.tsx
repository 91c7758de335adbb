import { useQuery } from '@tanstack/react-query'
import { pipelines } from '../api/client'
import { ago } from '../format/format'
import { Show, viewOf } from '../ui/view'

const everyMs = 5000
const well = new Set(['healthy', 'idle', 'asleep', 'stopped', 'finished', 'starting'])

/** toneOf returns the CSS class for the severity of a cause: a failure, a slowdown, or no problem. */
function toneOf(code: string): string {
  if (code === 'failed' || code === 'restarting') return 'bad'
  return well.has(code) ? '' : 'hot'
}

/** Why shows the diagnosis of a pipeline, as `weir why` prints it. */
export function Why({ namespace, name }: { namespace: string; name: string }) {
  const causes = useQuery({
    queryKey: ['why', namespace, name],
    queryFn: async () => (await pipelines.explainPipeline({ namespace, name })).causes,
    refetchInterval: everyMs,
  })
  return (
    <Show view={viewOf(causes)}>
      {(list) => (
        <section className={`why ${toneOf(list[0]?.code ?? '')}`} aria-label="Diagnosis">
          {list.map((c) => (
            <div key={`${c.code} ${c.operator}`}>
              <p>
                {c.text} {c.since && <span className="dim">This began {ago(c.since)}.</span>}
              </p>
              {c.hint && <p className="hint">{c.hint}</p>}
            </div>
          ))}
        </section>
      )}
    </Show>
  )
}

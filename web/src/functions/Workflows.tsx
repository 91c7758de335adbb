import { useQuery } from '@tanstack/react-query'
import { functions } from '../api/client'
import { useFilter } from '../app/place'
import { ago, count } from '../format/format'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'

const shown = 25

/** Workflows lists the suspended handlers of a type. */
export function Workflows({ namespace, type, choose }: { namespace: string; type: string; choose: (id: string) => void }) {
  const [paused, setPaused] = useFilter('paused', '')
  const list = useQuery({ queryKey: ['workflows', namespace, type, paused], queryFn: () => functions.listWorkflows({ namespace, type, paused: paused !== '' }), refetchInterval: 15_000 })
  return (
    <>
      <h2>Suspended workflows</h2>
      <label>
        <input type="checkbox" checked={paused !== ''} onChange={(e) => setPaused(e.target.checked ? 'true' : '')} /> Only paused workflows
      </label>
      <Show view={viewOf(list, (l) => l.workflows.length === 0)} empty="No workflows match.">
        {(l) => (
          <>
            <Table
              caption="Suspended workflows"
              rows={l.workflows.slice(0, shown)}
              rowKey={(w) => w.id}
              columns={[
                {
                  name: 'ID',
                  cell: (w) => (
                    <button type="button" onClick={() => choose(w.id)}>
                      {w.id}
                    </button>
                  ),
                },
                { name: 'Started', cell: (w) => ago(w.started) },
                { name: 'Awaiting', cell: (w) => (w.failure ? <span className="bad">Paused: {w.failure}</span> : w.awaiting) },
                { name: 'Steps', number: true, cell: (w) => count(w.steps) },
                { name: 'Queued messages', number: true, cell: (w) => count(w.messages) },
              ]}
            />
            {l.workflows.length > shown && <p className="dim">More workflows match. To see all of them, query the table weir_workflows.</p>}
          </>
        )}
      </Show>
    </>
  )
}

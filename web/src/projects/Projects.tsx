import { useQuery } from '@tanstack/react-query'
import type { ChangeSet } from '../api/gen/weir/v1/changeset_pb'
import { useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { ago, moment } from '../format/format'
import { Act } from '../ui/Act'
import { OpenTable } from '../ui/OpenTable'
import { Show, viewOf } from '../ui/view'
import { changeSets } from './client'
import { Objects } from './Objects'
import { Rollback } from './Rollback'

const tones: Record<string, string> = { building: 'hot', switched: 'hot', applied: 'good', failed: 'bad' }

/** Projects lists the change sets of a namespace. */
export default function Projects() {
  const namespace = useNamespace()
  useTitle('Projects', namespace)
  const list = useQuery({ queryKey: ['changeSets', namespace], queryFn: () => changeSets.listChangeSets({ namespace }), refetchInterval: 2000 })
  return (
    <>
      <h1>Projects</h1>
      <Show view={viewOf(list, (l) => l.changeSets.length === 0)} empty="No change sets yet. To deploy a project, run weir apply in its directory.">
        {(l) => (
          <OpenTable
            caption="Change sets"
            rows={l.changeSets}
            rowKey={(c) => String(c.id)}
            columns={[
              { name: 'Change set', width: '130px', opens: true, cell: (c) => `Change set ${c.id}` },
              { name: 'Project', width: '18%', cell: (c) => c.project || <span className="dim">SQL statement</span> },
              { name: 'State', width: '120px', cell: (c) => <span className={`state ${c.error ? 'bad' : (tones[c.state] ?? 'rest')}`}>{c.state}</span> },
              { name: 'Started', width: '130px', cell: (c) => <span title={moment(c.created)}>{ago(c.created)}</span> },
              { name: 'Applied by', width: '14%', className: 'second', cell: (c) => c.by },
              { name: 'Note', cell: (c) => c.error || c.waitsFor },
            ]}
          >
            {(c) => <Details namespace={namespace} changeSet={c} />}
          </OpenTable>
        )}
      </Show>
    </>
  )
}

function Details({ namespace, changeSet }: { namespace: string; changeSet: ChangeSet }) {
  const { id, project, state, error } = changeSet
  const stored = useQuery({ queryKey: ['changeSet', namespace, String(id)], queryFn: () => changeSets.getChangeSet({ namespace, id }) })
  return (
    <>
      {error && <p className="bad">{error}</p>}
      <Show view={viewOf(stored)}>{(r) => <Objects caption={`Objects of change set ${id}`} objects={r.changeSet?.objects ?? []} />}</Show>
      {state === 'building' && <Act label="Cancel the change set" sure="The current objects remain." act={() => changeSets.cancelChangeSet({ namespace, id })} />}
      {state === 'applied' && project && <Rollback namespace={namespace} to={changeSet} />}
    </>
  )
}

import { useQuery } from '@tanstack/react-query'
import { type ShadowRun, ShadowRun_State } from '../api/gen/weir/v1/shadow_pb'
import { shadows } from '../api/more'
import { useFilter } from '../app/place'
import { ago, count, duration, moment } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { Output, Result } from './ShadowReport'

const isActive = (run: ShadowRun) => run.state === ShadowRun_State.WAITING || run.state === ShadowRun_State.COMPARING

/** ShadowRuns lists the recent shadow runs of a pipeline, and shows the report of one. */
export default function ShadowRuns({ namespace, name }: { namespace: string; name: string }) {
  const [chosen, choose] = useFilter('run')
  const list = useQuery({ queryKey: ['shadow runs', namespace, name], queryFn: () => shadows.listShadowRuns({ namespace, pipeline: name }) })
  const shown = list.data?.runs.find((r) => r.id === chosen) ?? list.data?.runs[0]
  const empty = (
    <>
      No shadow runs. To compare a new version with this pipeline, run <code>weir pipeline shadow {name} FILE</code>.
    </>
  )
  return (
    <>
      <Show view={viewOf(list, (l) => l.runs.length === 0)} empty={empty}>
        {(l) => (
          <Table
            caption="Shadow runs"
            rows={l.runs}
            rowKey={(r) => r.id}
            columns={[
              { name: 'Run', cell: (r) => r.id },
              { name: 'Started', cell: (r) => <span title={moment(r.started)}>{ago(r.started)}</span> },
              { name: 'Duration', cell: (r) => duration(Number(r.durationMs)) },
              { name: 'Revision', number: true, cell: (r) => String(r.revision) },
              { name: 'Input records', number: true, cell: (r) => !isActive(r) && count(r.inputRecords) },
              { name: 'Result', cell: (r) => <Result state={r.state} /> },
              {
                name: 'Actions',
                cell: (r) =>
                  isActive(r) ? (
                    <Act label="Cancel" act={() => shadows.cancelShadowRun({ namespace, pipeline: name, id: r.id })} />
                  ) : (
                    <button type="button" disabled={r === shown} onClick={() => choose(r.id)}>
                      Show report
                    </button>
                  ),
              },
            ]}
          />
        )}
      </Show>
      {shown && !isActive(shown) && <Report namespace={namespace} name={name} id={shown.id} />}
    </>
  )
}

function Report({ namespace, name, id }: { namespace: string; name: string; id: string }) {
  const report = useQuery({ queryKey: ['shadow run', namespace, name, id], queryFn: () => shadows.getShadowRun({ namespace, pipeline: name, id }), refetchInterval: false })
  return (
    <Show view={viewOf(report)}>
      {({ run }) => (
        <>
          <h2>
            Run {id}: {run?.summary}
          </h2>
          {run?.notes.map((note) => (
            <p key={note}>Note: {note}</p>
          ))}
          {run && run.unansweredCalls.length > 0 && (
            <Table
              caption="Calls without an answer"
              rows={run.unansweredCalls}
              rowKey={(c) => c.target}
              columns={[
                { name: 'Calls without an answer', cell: (c) => c.target },
                { name: 'New', number: true, cell: (c) => count(c.newCalls) },
                { name: 'Not recorded', number: true, cell: (c) => count(c.unrecordedCalls) },
              ]}
            />
          )}
          {run?.outputs.map((output) => (
            <Output key={output.name} output={output} before="Production" after="Shadow" />
          ))}
        </>
      )}
    </Show>
  )
}

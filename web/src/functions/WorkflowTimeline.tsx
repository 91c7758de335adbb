import { timestampMs } from '@bufbuild/protobuf/wkt'
import { Code, ConnectError } from '@connectrpc/connect'
import { useQuery } from '@tanstack/react-query'
import { functions } from '../api/client'
import type { Workflow, WorkflowValue } from '../api/gen/weir/v1/function_pb'
import { bytes, duration, moment, text } from '../format/format'
import { Act } from '../ui/Act'
import { Facts } from '../ui/Facts'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'

const steps = 100
const inlineLength = 60

/** WorkflowTimeline shows the workflow of an address with its last steps. */
export function WorkflowTimeline({ namespace, type, id }: { namespace: string; type: string; id: string }) {
  const found = useQuery({
    queryKey: ['workflow', namespace, type, id],
    queryFn: async () => {
      try {
        const { workflow, other } = await functions.getWorkflow({ namespace, type, id, steps })
        return [workflow, other].filter((w) => w !== undefined)
      } catch (err) {
        if (ConnectError.from(err).code === Code.NotFound) return []
        throw err
      }
    },
  })
  return (
    <Show view={viewOf(found, (all) => all.length === 0)} empty="This address has no suspended or retained workflow.">
      {([first, other]) => (
        <>
          {first && <Details namespace={namespace} workflow={first} />}
          {other && <Details namespace={namespace} workflow={other} />}
        </>
      )}
    </Show>
  )
}

function Details({ namespace, workflow: w }: { namespace: string; workflow: Workflow }) {
  const address = { namespace, type: w.type, id: w.id }
  return (
    <>
      <Facts
        facts={[
          ['Workflow', w.state],
          ['Awaiting', w.awaiting],
          ['Error', w.error],
          ['Created', moment(w.created)],
          ['Finished', w.finished && moment(w.finished)],
          ['Next start', w.nextStart && moment(w.nextStart)],
          ['Schedule', w.cron && `${w.cron} (${w.timeZone || 'UTC'})`],
          ['Input', decoded(w.input)],
          ['Progress', decoded(w.progress)],
          ['Result', decoded(w.result)],
        ]}
      />
      <div className="controls">
        {w.state === 'paused' && <Act label="Retry" act={() => functions.retryWorkflow(address)} />}
        {w.state === 'paused' && <Act label="Retry on the latest code" act={() => functions.retryWorkflow({ ...address, latestCode: true })} />}
        {!w.ended && <Act label="Cancel workflow" tone="danger" sure="Its current steps fail, and its schedule ends." act={() => functions.cancelWorkflow(address)} />}
      </div>
      {w.steps.length > 0 && (
        <Table
          caption="Workflow steps"
          rows={w.steps}
          rowKey={(s) => String(s.number)}
          columns={[
            { name: 'Step', number: true, cell: (s) => s.number },
            { name: 'Started', cell: (s) => moment(s.started) },
            { name: 'Duration', number: true, cell: (s) => s.started && s.finished && duration(timestampMs(s.finished) - timestampMs(s.started)) },
            { name: 'Action', cell: (s) => s.summary },
            { name: 'State', cell: (s) => (s.httpStatus ? `${s.state} (${s.httpStatus})` : s.state) },
            { name: 'Attempts', number: true, cell: (s) => s.attempts || '' },
            { name: 'Input', cell: (s) => decoded(s.input) },
            { name: 'Result', cell: (s) => decoded(s.result) },
            { name: 'Error', cell: (s) => s.error },
          ]}
        />
      )}
    </>
  )
}

function decoded(v: WorkflowValue | undefined) {
  const content = v?.size ? text(v.value) : ''
  if (!v || content.length <= inlineLength) return content && <code>{content}</code>
  return (
    <details>
      <summary>
        <code>{content.slice(0, inlineLength)}…</code> ({bytes(v.size)})
      </summary>
      <pre>{content}</pre>
    </details>
  )
}

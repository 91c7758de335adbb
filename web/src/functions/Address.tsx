import { useMutation, useQuery } from '@tanstack/react-query'
import { Code, ConnectError } from '@connectrpc/connect'
import { useState } from 'react'
import { functions } from '../api/client'
import { problemOf } from '../api/problem'
import { count, text } from '../format/format'
import { StateTable } from '../ui/StateTable'
import { ProblemBox, Show, viewOf } from '../ui/view'
import { Mailbox } from './Mailbox'
import { Timeline } from './Timeline'
import { WorkflowTimeline } from './WorkflowTimeline'

const utf8 = new TextEncoder()

/** Address shows what one function holds and what waits for it, and lets one talk to it. */
export function Address({ namespace, type, id, typenames, workflow }: { namespace: string; type: string; id: string; typenames: string[]; workflow: boolean }) {
  const [live, setLive] = useState(false)
  const held = useQuery({
    queryKey: ['function state', namespace, type, id, live],
    queryFn: async () => {
      try {
        return await functions.getFunctionState({ namespace, type, id, live })
      } catch (err) {
        if (ConnectError.from(err).code === Code.NotFound) return { entries: [], waiting: 0n, mailbox: [] }
        throw err
      }
    },
  })
  const waiting = useQuery({ queryKey: ['mailbox', namespace, type, id], queryFn: () => functions.listQuarantine({ namespace, type, id }), retry: false, refetchInterval: 15_000 })
  const set = waiting.data?.functions[0]
  return (
    <section className="card tasks" aria-label={`${type}/${id}`}>
      <div className="head" style={{ margin: '0 0 8px' }}>
        <h3>{id}</h3>
        {set && (
          <span className="bad">
            Quarantined with {count(set.messages)} queued messages: {set.reason}
          </span>
        )}
        <label className="end">
          <input type="checkbox" checked={live} onChange={(e) => setLive(e.target.checked)} /> Read live (uncommitted) state
        </label>
      </div>
      {workflow && <WorkflowTimeline namespace={namespace} type={type} id={id} />}
      <Show view={viewOf(held, (of) => of.entries.length === 0)} empty={live ? 'This address has no state.' : 'The latest checkpoint has no state for this address.'}>
        {(of) => <StateTable entries={of.entries} />}
      </Show>
      {held.data && held.data.waiting > 0n && <Mailbox namespace={namespace} waiting={held.data.waiting} messages={held.data.mailbox} />}
      <Talk namespace={namespace} type={type} id={id} typenames={typenames} />
      <Timeline namespace={namespace} type={type} id={id} />
    </section>
  )
}

function Talk({ namespace, type, id, typenames }: { namespace: string; type: string; id: string; typenames: string[] }) {
  const [message, setMessage] = useState('{}')
  const [typename, setTypename] = useState(typenames[0] ?? '')
  const said = () => ({ type, id, typename, value: utf8.encode(message) })
  const send = useMutation({ mutationFn: () => functions.send({ namespace, messages: [said()] }) })
  const call = useMutation({ mutationFn: () => functions.call({ namespace, message: said() }) })
  const failed = call.error ?? send.error
  return (
    <form className="controls" style={{ alignItems: 'end' }} onSubmit={(e) => e.preventDefault()}>
      <label className="field">
        Type name
        <input list="typenames" value={typename} placeholder="io.weir/json" onChange={(e) => setTypename(e.target.value)} />
      </label>
      <datalist id="typenames">
        {typenames.map((t) => (
          <option key={t} value={t} />
        ))}
      </datalist>
      <label className="field grow">
        Message
        <textarea rows={2} spellCheck={false} value={message} onChange={(e) => setMessage(e.target.value)} />
      </label>
      <button
        type="button"
        className="primary"
        disabled={call.isPending}
        onClick={() => {
          send.reset()
          call.mutate()
        }}
      >
        {call.isPending ? 'Calling …' : 'Call'}
      </button>
      <button
        type="button"
        disabled={send.isPending}
        onClick={() => {
          call.reset()
          send.mutate()
        }}
      >
        Send
      </button>
      {failed && <ProblemBox problem={problemOf(failed)} />}
      {send.data && <p role="status">Message stored. It will be delivered exactly once.</p>}
      {call.data && (
        <pre role="status" className="wide">
          {call.data.typename}
          {'\n'}
          {text(call.data.value)}
        </pre>
      )}
    </form>
  )
}

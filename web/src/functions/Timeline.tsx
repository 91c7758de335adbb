import { useQuery } from '@tanstack/react-query'
import { useRef } from 'react'
import { Link } from 'wouter'
import { functions } from '../api/client'
import { FunctionEvent_Kind as Kind, type FunctionEvent } from '../api/gen/weir/v1/function_pb'
import { at } from '../app/place'
import { bytes, duration, moment, text } from '../format/format'
import { Content } from '../ui/Content'
import { OpenTable } from '../ui/OpenTable'
import { Show, viewOf } from '../ui/view'

const kept = 500 // the maximum number of events on the page

const words: Record<Kind, [what: string, tone: string]> = {
  [Kind.UNSPECIFIED]: ['', ''],
  [Kind.RECEIVED]: ['received from', ''],
  [Kind.SENT]: ['sent to', ''],
  [Kind.DELAYED]: ['scheduled for', 'dim'],
  [Kind.CANCELED]: ['canceled for', 'dim'],
  [Kind.EGRESS]: ['sent to egress', ''],
  [Kind.REFUSED]: ['rejected', 'bad'],
}

/** Timeline shows the messages of an address since the page was opened, newest first. */
export function Timeline({ namespace, type, id }: { namespace: string; type: string; id: string }) {
  const seen = useRef<FunctionEvent[]>([])
  const watch = useQuery({
    queryKey: ['timeline', namespace, type, id],
    refetchInterval: 1500,
    gcTime: 0,
    queryFn: async () => {
      const answer = await functions.watchFunction({ namespace, type, id, after: seen.current[0]?.number ?? 0n })
      seen.current = [...answer.events.toReversed(), ...seen.current].slice(0, kept)
      return { events: seen.current, since: answer.since, state: answer.state }
    },
  })
  return (
    <>
      <h3>Messages</h3>
      <Show view={viewOf(watch)}>
        {(w) =>
          w.events.length === 0 ? (
            <p className="dim">
              {w.since ? 'No messages since this page was opened. New messages appear here.' : `The pipeline is ${w.state}. Messages appear here once it is running.`}
            </p>
          ) : (
            <OpenTable
              caption="Messages"
              rows={w.events}
              rowKey={(e) => String(e.number)}
              columns={[
                { name: 'Time', width: '9em', cell: (e) => moment(e.time).slice(11) },
                { name: 'Event', width: '34%', opens: true, cell: (e) => <What event={e} /> },
                { name: 'Type name', width: '22%', className: 'second', cell: (e) => e.typename },
                { name: 'Value', className: 'second mono', cell: (e) => text(e.value) },
              ]}
            >
              {(e) => <Whole namespace={namespace} event={e} />}
            </OpenTable>
          )
        }
      </Show>
    </>
  )
}

/** What shows the kind of a message event and the other party of the message. */
export function What({ event: e }: { event: FunctionEvent }) {
  const [what, tone] = words[e.kind]
  if (e.kind === Kind.REFUSED) return <span className={tone}>rejected: {e.reason}</span>
  const other = e.type === '' ? 'ingress' : e.type === 'io.weir/call' ? 'an API call' : e.id === '' ? e.type : `${e.type}/${e.id}`
  return (
    <span className={tone}>
      {what} {other}
      {e.delayMs > 0n && ` in ${duration(Number(e.delayMs))}`}
    </span>
  )
}

/** Whole shows all details of a message. */
export function Whole({ namespace, event: e }: { namespace: string; event: FunctionEvent }) {
  const cut = e.value && e.valueBytes > BigInt(e.value.length)
  return (
    <>
      {e.kind !== Kind.EGRESS && e.id !== '' && !e.type.startsWith('io.weir/') && (
        <p>
          <Link href={`${at(namespace, 'functions', ...e.type.split('/'))}?id=${encodeURIComponent(e.id)}`}>
            {e.type}/{e.id}
          </Link>
        </p>
      )}
      {e.reason && <p className="bad">{e.reason}</p>}
      {cut && <p className="dim">Showing the first {bytes(e.value?.length ?? 0)}:</p>}
      <Content recordKey={undefined} value={text(e.value)} size={Number(e.valueBytes)} />
    </>
  )
}

import type { FunctionEvent } from '../api/gen/weir/v1/function_pb'
import { count, text } from '../format/format'
import { OpenTable } from '../ui/OpenTable'
import { What, Whole } from './Timeline'

/** Mailbox shows the first queued messages of an address whose remote function has not responded yet. */
export function Mailbox({ namespace, waiting, messages }: { namespace: string; waiting: bigint; messages: FunctionEvent[] }) {
  return (
    <>
      <h3>
        Mailbox: {count(waiting)} {waiting === 1n ? 'queued message' : 'queued messages'}
      </h3>
      <OpenTable
        caption="Mailbox"
        rows={messages}
        rowKey={(e) => String(e.number)}
        columns={[
          { name: 'Event', width: '34%', opens: true, cell: (e) => <What event={e} /> },
          { name: 'Type name', width: '22%', className: 'second', cell: (e) => e.typename },
          { name: 'Value', className: 'second mono', cell: (e) => text(e.value) },
        ]}
      >
        {(e) => <Whole namespace={namespace} event={e} />}
      </OpenTable>
    </>
  )
}

import { useQuery } from '@tanstack/react-query'
import { functions } from '../api/client'
import { QuarantineAction } from '../api/gen/weir/v1/function_pb'
import { ago, count } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'

/** Quarantine lists addresses that were set aside, of one type or of all. */
export function Quarantine({ namespace, type = '' }: { namespace: string; type?: string }) {
  const list = useQuery({ queryKey: ['quarantine', namespace, type], queryFn: () => functions.listQuarantine({ namespace, type }) })
  const tell = (f: { type: string; id: string }, action: QuarantineAction) => () => functions.controlQuarantine({ namespace, type: f.type, id: f.id, action })
  return (
    <Show view={viewOf(list, (l) => l.functions.length === 0)} empty="No quarantined addresses.">
      {(l) => (
        <Table
          caption="Quarantined addresses"
          rows={l.functions}
          rowKey={(f) => `${f.type}/${f.id}`}
          columns={[
            { name: 'Address', cell: (f) => `${f.type}/${f.id}` },
            { name: 'Reason', cell: (f) => f.reason },
            { name: 'Since', cell: (f) => ago(f.since) },
            { name: 'Attempts', number: true, cell: (f) => f.attempts },
            { name: 'Queued messages', number: true, cell: (f) => count(f.messages) },
            {
              name: '',
              cell: (f) => (
                <>
                  <Act label="Retry" act={tell(f, QuarantineAction.RELEASE)} />
                  <Act label="Drop messages" tone="danger" sure="The queued messages become dead letters." act={tell(f, QuarantineAction.DROP)} />
                </>
              ),
            },
          ]}
        />
      )}
    </Show>
  )
}

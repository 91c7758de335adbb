import { timestampFromMs } from '@bufbuild/protobuf/wkt'
import { useQuery } from '@tanstack/react-query'
import type { AuditEntry } from '../api/gen/weir/v1/audit_pb'
import { audit } from '../api/more'
import { useFilter } from '../app/place'
import { moment } from '../format/format'
import { has, Search } from '../ui/Search'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'

const dayMs = 86_400_000
const shown = 300

/** Audit shows the audit log of the last day, newest first. */
export function Audit() {
  const [wanted, setWanted] = useFilter('contains')
  const list = useQuery({
    queryKey: ['audit'],
    refetchInterval: 30_000,
    queryFn: async () => {
      const entries: AuditEntry[] = []
      for await (const a of audit.readAudit({ since: timestampFromMs(Date.now() - dayMs) })) entries.push(...a.entries)
      return entries.reverse()
    },
  })
  return (
    <>
      <div className="controls">
        <Search label="Filter by text" value={wanted} set={setWanted} />
        <span className="dim">Changes made through this server in the last 24 hours</span>
      </div>
      <Show view={viewOf(list, (l) => l.length === 0)} empty="No changes recorded.">
        {(l) => (
          <Table
            caption="Audit log"
            rows={l.filter((e) => has(`${e.caller} ${e.method} ${e.namespace} ${e.target} ${e.outcome}`, wanted)).slice(0, shown)}
            rowKey={(e) => `${e.time?.seconds}.${e.time?.nanos} ${e.caller} ${e.method} ${e.target}`}
            columns={[
              { name: 'Time', cell: (e) => moment(e.time) },
              { name: 'Caller', cell: (e) => e.caller || 'unknown' },
              { name: 'Action', cell: (e) => `${e.method}${e.count > 1 ? ` × ${e.count}` : ''}` },
              { name: 'Target', cell: (e) => [e.namespace, e.target].filter(Boolean).join('/') },
              { name: 'Outcome', cell: (e) => <span className={e.outcome === 'ok' ? 'good' : 'bad'}>{e.outcome}</span> },
              { name: 'Client address', cell: (e) => e.forwardedFor || e.remote },
            ]}
          />
        )}
      </Show>
    </>
  )
}

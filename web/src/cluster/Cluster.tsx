import { timestampFromMs } from '@bufbuild/protobuf/wkt'
import { useQuery } from '@tanstack/react-query'
import { system } from '../api/client'
import { Finding_Severity as Severity, type Finding } from '../api/gen/weir/v1/system_pb'
import { workers } from '../api/more'
import { useTitle } from '../app/title'
import { ago, moment } from '../format/format'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { Workers } from './Workers'

const severities: Record<Severity, [name: string, tone: string, rank: number]> = {
  [Severity.ERROR]: ['error', 'bad', 0],
  [Severity.WARNING]: ['warning', 'hot', 1],
  [Severity.OK]: ['ok', 'good', 2],
  [Severity.UNSPECIFIED]: ['', 'rest', 3],
}

// The doctor asks for every topic and reads checkpoints through, so it is called seldom.
const doctorEveryMs = 15 * 60_000

export default function Cluster() {
  useTitle('Cluster')
  const checks = useQuery({ queryKey: ['doctor'], queryFn: () => system.doctor({}), refetchInterval: doctorEveryMs, staleTime: 60_000 })
  const running = useQuery({ queryKey: ['workers'], queryFn: () => workers.listWorkers({}) })
  const voters = useQuery({ queryKey: ['controllers'], queryFn: () => workers.listControllers({}) })
  return (
    <>
      <h1>Cluster</h1>
      <h2>Workers</h2>
      <Show view={viewOf(running, (w) => w.workers.length === 0)} empty="No workers are registered, so pipelines cannot run. Start one with: weir worker --join URL">
        {(w) => <Workers list={w.workers} />}
      </Show>
      <h2>Controllers</h2>
      <Show view={viewOf(voters)}>
        {(v) => (
          <Table
            caption="Controllers"
            rows={v.controllers}
            rowKey={(x) => x.id}
            columns={[
              { name: 'Controller', cell: (x) => x.id },
              { name: 'State', cell: (x) => (x.silentSince ? <span className="state bad">unreachable, last seen {ago(x.silentSince)}</span> : <span className="state good">{x.leader ? 'leader' : x.voter ? 'follower' : 'non-voter'}</span>) },
              { name: 'Address', className: 'second', cell: (x) => x.url },
              { name: 'Version', cell: (x) => x.version },
            ]}
          />
        )}
      </Show>
      <div className="head" style={{ marginTop: 24 }}>
        <h2>Health checks</h2>
        {checks.dataUpdatedAt > 0 && <span className="dim small">as of {moment(timestampFromMs(checks.dataUpdatedAt)).slice(11)}</span>}
        <div className="end">
          <button type="button" disabled={checks.isFetching} onClick={() => void checks.refetch()}>
            {checks.isFetching ? 'Checking …' : 'Run checks again'}
          </button>
        </div>
      </div>
      <Show view={viewOf(checks)}>{(c) => <Findings list={c.findings} />}</Show>
    </>
  )
}

function Findings({ list }: { list: Finding[] }) {
  return (
    <Table
      caption="Findings"
      rows={[...list].sort((a, b) => severities[a.severity][2] - severities[b.severity][2])}
      rowKey={(f) => `${f.check}: ${f.text}`}
      columns={[
        { name: 'Status', cell: (f) => <span className={`state ${severities[f.severity][1]}`}>{severities[f.severity][0]}</span> },
        { name: 'Check', className: 'second', cell: (f) => f.check },
        {
          name: 'Details',
          cell: (f) => (
            <>
              {f.text}
              {f.hint && <div className="dim">{f.hint}</div>}
            </>
          ),
        },
      ]}
    />
  )
}

import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import type { Worker } from '../api/gen/weir/v1/worker_pb'
import { workers } from '../api/more'
import { at } from '../app/place'
import { ago, bytes } from '../format/format'
import { Act } from '../ui/Act'
import { Facts } from '../ui/Facts'
import { Lines } from '../ui/Lines'
import { OpenTable } from '../ui/OpenTable'
import { Show, viewOf } from '../ui/view'

const lines = 200 // the number of log lines to show
const full = 0.9

/** Workers shows a row for each worker, which expands to show what the worker runs and its latest log lines. */
export function Workers({ list }: { list: Worker[] }) {
  return (
    <OpenTable
      caption="Workers"
      rows={list}
      rowKey={(x) => x.id}
      columns={[
        { name: 'Worker', opens: true, cell: (x) => x.id },
        { name: 'State', width: '124px', className: 'state-column', cell: (x) => <span className={`state ${x.connected ? (x.draining ? 'hot' : 'good') : 'bad'}`}>{x.connected ? (x.draining ? 'draining' : 'connected') : x.lost ? 'lost' : 'unreachable'}</span> },
        { name: 'Slots', width: '172px', className: 'part', cell: (x) => <Part used={x.used} of={x.slots} said={`${x.used} of ${x.slots}`} /> },
        { name: 'CPU', width: '172px', className: 'second', cell: (x) => x.cpus > 0 && <Part used={x.cpusUsed} of={x.cpus} said={`${x.cpusUsed.toFixed(1)} of ${x.cpus}`} /> },
        {
          name: 'Memory',
          width: '246px',
          className: 'second',
          cell: (x) =>
            x.memoryBytes > 0n && (
              <Part used={Number(x.memoryBytes)} of={Number(x.memoryLimitBytes)} said={bytes(x.memoryBytes) + (x.memoryLimitBytes ? ` of ${bytes(x.memoryLimitBytes)}` : '')} />
            ),
        },
        { name: 'Version', width: '120px', className: 'third', cell: (x) => x.version },
      ]}
    >
      {(x) => <About worker={x} />}
    </OpenTable>
  )
}

/** Part shows the usage of a resource as a bar and as text. */
function Part({ used, of, said }: { used: number; of: number; said: string }) {
  const share = of > 0 ? Math.min(used / of, 1) : 0
  return (
    <span className="line" style={{ flexWrap: 'nowrap' }}>
      {of > 0 && (
        <span className="load" style={{ width: 60 }}>
          <span className={share >= full ? 'hot' : 'work'} style={{ width: `${share * 100}%` }} />
        </span>
      )}
      <span className="number">{said}</span>
    </span>
  )
}

function About({ worker: x }: { worker: Worker }) {
  const log = useQuery({ queryKey: ['worker log', x.id], queryFn: () => workers.readWorkerLog({ id: x.id, tail: lines }), enabled: x.connected })
  return (
    <>
      <Facts
        facts={[
          ['Address', x.address],
          ['Node', x.node],
          ['Joined', ago(x.registered)],
          ['Lost', x.lost && `${ago(x.lost)}: ${x.lostReason}`],
          [
            x.lost ? 'Last pipelines' : 'Pipelines',
            x.pipelines.length > 0 &&
              x.pipelines.map((p, i) => (
                <span key={p}>
                  {i > 0 && ', '}
                  <Link href={at(p.split('/')[0] ?? '', 'pipelines', p.split('/')[1] ?? '')}>{p.replace(/^default\//, '')}</Link>
                </span>
              )),
          ],
        ]}
      />
      {!x.draining && !x.lost && <Act label="Drain" sure="Tasks move to other workers that have free slots." act={() => workers.drainWorker({ id: x.id })} />}
      {x.connected ? (
        <Show view={viewOf(log, (l) => l.lines.length === 0)} empty="No log entries.">
          {(l) => (
            <div className="log card" style={{ height: 'auto', maxHeight: '45vh' }} tabIndex={0} role="log" aria-label={`Log of ${x.id}`}>
              <Lines lines={l.lines.toReversed()} />
            </div>
          )}
        </Show>
      ) : (
        <p className="dim">
          {x.lost ? 'Tasks were moved to other workers with free slots. Check the machine and restart the worker with the same name.' : 'The worker is not responding.'} Its log is
          written to standard error.
        </p>
      )}
    </>
  )
}

import { Suspense } from 'react'
import type { GraphOperator } from '../api/gen/weir/v1/pipeline_pb'
import { later } from '../app/later'
import { useFilter } from '../app/place'
import { ago, bytes, duration } from '../format/format'
import { Facts } from '../ui/Facts'
import { Canary, shareOf } from './Canary'
import { Incomplete } from './Incomplete'
import type { Live } from './live'
import { Operators } from './Operators'
import { Tasks } from './Tasks'
import { Waiting } from './Waiting'
import { Width } from './Width'

const Metrics = later(() => import('./Metrics'))
const Graph = later(() => import('../graph/Graph'))

/** Overview shows a pipeline's status over time, as a graph and per task. */
export function Overview({ namespace, name, live, graph, file }: { namespace: string; name: string; live: Live; graph: GraphOperator[]; file: string }) {
  const { status } = live
  const p = status.pipeline
  const last = status.lastCheckpoint
  const [chosen, choose] = useFilter('operator')
  return (
    <>
      <Facts
        facts={[
          ['Parallelism', p && <Width pipeline={p} />],
          ['Last checkpoint', last ? `${ago(last.committed)}, ${last.durationMs ? `took ${duration(last.durationMs)}, ` : ''}${bytes(last.totalBytes)}` : 'none yet'],
          ['Memory', status.memoryLimitBytes > 0n && `${bytes(status.memoryBytes)} of ${bytes(status.memoryLimitBytes)}`],
          ['State on disk', status.stateDiskBytes > 0n && bytes(status.stateDiskBytes)],
          ['Revision', p && `${p.revision}, applied ${ago(p.updated)}`],
          ['Canary', p?.canary && `${shareOf(p.canary.share)}; the other keys use revision ${p.canary.others}`],
          ['Restarts', p && p.restarts > 0n && String(p.restarts)],
        ]}
      />
      <Incomplete namespace={namespace} name={name} results={p?.incomplete ?? []} />
      <Suspense fallback={<div className="plots" style={{ marginTop: 56 }} />}>
        <Metrics namespace={namespace} name={name} />
      </Suspense>
      <Suspense fallback={<div className="card graph" style={{ height: 260 }} />}>
        <Graph graph={graph} live={live} chosen={chosen} choose={choose} />
      </Suspense>
      {status.functions && <Waiting functions={status.functions} />}
      {chosen ? <Tasks namespace={namespace} name={name} graph={graph} file={file} id={chosen} close={() => choose('')} /> : <Operators live={live} choose={choose} />}
      {!chosen && <Canary operators={status.operators} />}
      {status.warnings.map((text) => (
        <p key={text} className="small hint">
          {text}
        </p>
      ))}
    </>
  )
}

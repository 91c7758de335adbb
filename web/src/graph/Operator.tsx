import { Handle, Position, type Node as FlowNode, type NodeProps } from '@xyflow/react'
import type { OperatorStatus } from '../api/gen/weir/v1/pipeline_pb'
import { count, percent, rate } from '../format/format'
import { Load, much } from '../pipelines/Load'
import { nameOf } from '../pipelines/operatorName'
import type { Node } from './fold'

export type OperatorNode = FlowNode<{ node: Node; status: OperatorStatus | undefined; rates: { in: number; out: number } | undefined; chosen: boolean; down: boolean; plan: boolean; choose?: ((operator: string) => void) | undefined }, 'operator'>

/** toneOf classifies an operator as overloaded, backpressured, working or idle. */
export function toneOf(o: OperatorStatus | undefined, flow: number): 'hot' | 'held' | 'work' | 'rest' {
  if (!o) return 'rest'
  if (o.busyRatio >= much.busy) return 'hot'
  if (o.backpressuredRatio >= much.held) return 'held'
  return flow > 0 || o.busyRatio >= 0.005 ? 'work' : 'rest'
}

const whats: Record<string, string> = { udf: 'function', remote: 'remote functions', dispatch: 'message dispatch', equijoin: 'join', interval_join: 'interval join' }

/** Operator is a node of the graph. */
export function Operator({ data: { node, status, rates, chosen, down, plan, choose } }: NodeProps<OperatorNode>) {
  const flow = node.kind === 'source' ? (rates?.out ?? 0) : (rates?.in ?? 0)
  const tone = toneOf(status, flow)
  const topic = node.topic.replace(/^default\//, '')
  // A label such as "aggregation by city: SUM(cents)" takes both lines of the node.
  const [name, ...details] = nameOf(node).split(': ')
  const kind = node.label ? (node.line ? `line ${node.line}` : '') : (whats[node.kind] ?? node.kind)
  return (
    <button type="button" className={`operator ${tone}${chosen ? ' chosen' : ''}`} title={nameOf(node)} aria-pressed={chosen} disabled={!choose} onClick={() => choose?.(chosen ? '' : node.operator)}>
      <Handle type="target" position={down ? Position.Top : Position.Left} isConnectable={false} />
      <div className="name">{name}</div>
      <div className="what">
        {topic ? `${node.kind === 'source' ? 'from' : 'to'} ${topic}` : details.join(': ') || kind}
        {node.parallelism > 1 && ` × ${node.parallelism}`}
      </div>
      {status ? (
        <div className="numbers">
          <b>{rate(flow)}</b>
          {status.lagRecords > 0n && ` · lag ${count(status.lagRecords)}`}
          {tone === 'hot' && ` · busy ${percent(status.busyRatio)}`}
          {tone === 'held' && ` · backpressure ${percent(status.backpressuredRatio)}`}
        </div>
      ) : (
        <div className="numbers">{plan ? node.state.length > 0 && `state: ${node.state.join(', ')}` : 'not running'}</div>
      )}
      {status && <Load busy={status.busyRatio} held={status.backpressuredRatio} />}
      <Handle type="source" position={down ? Position.Bottom : Position.Right} isConnectable={false} />
    </button>
  )
}

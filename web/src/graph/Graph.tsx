import { Controls, MarkerType, MiniMap, Position, ReactFlow, ReactFlowProvider, useReactFlow, useViewportStore } from '@xyflow/react'
import '@xyflow/react/dist/style.css'
import { useCallback, useEffect, useMemo, useRef } from 'react'
import type { GraphOperator } from '../api/gen/weir/v1/pipeline_pb'
import { useFilter } from '../app/place'
import type { Live } from '../pipelines/live'
import { useNarrow } from '../ui/useNarrow'
import { labelOf, legible, lineOf, size } from './arrange'
import { fold, isInner, isLetters, type Node } from './fold'
import { Legend } from './Legend'
import { Operator, toneOf, type OperatorNode } from './Operator'
import { useArranged, type Drawn } from './useArranged'
import { Way, type WayEdge } from './Way'

const types = { operator: Operator }
const ways = { way: Way }
const desk = { width: 1060, height: 460 }
const phone = { width: 340, height: 920 }
const [least, most] = [150, 920]
const readable = 0.75 // the zoom level if only a part of the graph is shown
const [edge, buttons] = [8, 44] // pixels: the margin, and the width of the buttons on the right
const handles = (['source', 'target'] as const).map((type) => ({ type, position: Position.Left, x: 0, y: 0, width: 1, height: 1 })) // edges have their own routes
const colours = { hot: 'var(--hot)', held: 'var(--held)', work: 'var(--accent)', rest: 'var(--edge)' }

interface Props {
  graph: GraphOperator[]
  live?: Live
  chosen?: string
  choose?: (operator: string) => void
}

/** Graph shows a job's data flow, throughput and backpressure. */
export default function Graph(props: Props) {
  return (
    <ReactFlowProvider>
      <Flow {...props} />
    </ReactFlowProvider>
  )
}

function Flow({ graph, live, chosen = '', choose }: Props) {
  const [every, setEvery] = useFilter('operators')
  const numbers = useMemo(() => new Map(live?.status.operators.map((o) => [o.operator, o])), [live])
  const letters = graph.some((o) => isLetters(o.operator) && (numbers.get(o.operator)?.recordsIn ?? 0n) > 0n)
  const nodes = useMemo(() => {
    // Any operator can produce dead letters, so their sink is shown only when it has received some.
    const out = (n: Node) => (isLetters(n.operator) ? !letters : every === '' && isInner(n))
    return fold(graph, out)
  }, [graph, every, letters])
  const room = useNarrow() ? phone : desk
  const drawn = useArranged(nodes, room)
  const shown: OperatorNode[] = (drawn?.nodes ?? []).map((node) => ({
    id: node.operator,
    type: 'operator',
    ...size,
    handles, // declared here, so that edges can be drawn before the nodes are measured
    position: drawn?.places.get(node.operator) ?? { x: 0, y: 0 },
    data: { node, status: numbers.get(node.operator), rates: live?.rates.get(node.operator), chosen: node.operator === chosen, down: drawn?.down ?? false, plan: !live, choose },
  }))
  const edges = useMemo(() => (drawn ? edgesOf(drawn) : []), [drawn])
  const all = !drawn || drawn.scale >= legible
  const height = drawn ? Math.min(Math.max(drawn.height * drawn.scale + 16, least), all ? most : desk.height) : least
  const flow = useReactFlow()
  const [wide, tall] = [useViewportStore((s) => s.width), useViewportStore((s) => s.height)] // React Flow gets the size only after the page is laid out
  const whole = useCallback(() => {
    if (!drawn) return
    const zoom = Math.min(1, (wide - 2 * edge - buttons) / drawn.width, tall / drawn.height)
    void flow.setViewport({ zoom, x: Math.max(0, (wide - buttons - drawn.width * zoom) / 2), y: (tall - drawn.height * zoom) / 2 })
  }, [drawn, wide, tall, flow])
  // If the whole graph is not legible, focus on the selected operator, an overloaded one or the first source, in that
  // order.
  const first = shown.find((n) => n.id === chosen) ?? shown.find((n) => toneOf(n.data.status, 0) === 'hot') ?? shown[0]
  const at = useRef(first)
  at.current = first
  useEffect(() => {
    if (all || !at.current) return whole()
    const { x, y } = at.current.position
    void flow.setViewport({ zoom: readable, x: edge - Math.max(0, x - size.width) * readable, y: tall / 2 - (y + size.height / 2) * readable })
  }, [all, whole, tall, flow])
  return (
    <section className="card graph" aria-label="Job graph">
      <div style={{ height }}>
        <ReactFlow
          nodes={shown}
          edges={edges}
          nodeTypes={types}
          edgeTypes={ways}
          minZoom={0.05}
          maxZoom={1.6}
          nodesDraggable={false}
          nodesConnectable={false}
          edgesFocusable={false}
          nodesFocusable={false}
          elementsSelectable={false}
          zoomOnScroll={false}
          panOnDrag={room === desk || !all} // otherwise a swipe scrolls the page
          preventScrolling={false}
          proOptions={{ hideAttribution: true }}
        >
          <Controls showInteractive={false} position="top-right" onFitView={whole} />
          {!all && <MiniMap pannable style={{ width: 130, height: 100 }} position="bottom-right" ariaLabel="Graph overview" nodeColor={(n) => colours[toneOf((n as OperatorNode).data.status, 0)]} />}
        </ReactFlow>
      </div>
      <Legend folded={graph.filter((o) => isInner(o) && !isLetters(o.operator)).length} every={every !== ''} setEvery={(on) => setEvery(on ? 'all' : '')} live={live !== undefined} />
    </section>
  )
}

function edgesOf({ nodes, lines }: Drawn): WayEdge[] {
  return nodes.flatMap((n) =>
    n.inputs.flatMap((i, k) => {
      const id = lineOf(i.operator, n.operator, k)
      const line = lines.get(id)
      const dash = i.feedback ? '5 4' : i.partitioning === 'broadcast' ? '1 5' : undefined
      if (!line) return []
      return {
        id,
        type: 'way',
        source: i.operator,
        target: n.operator,
        data: { line },
        label: labelOf(i),
        ...(i.feedback && { markerEnd: { type: MarkerType.ArrowClosed, color: 'var(--edge)' } }),
        style: { strokeWidth: 1.5, ...(dash && { strokeDasharray: dash }) },
      }
    }),
  )
}

import type { ElkEdgeSection, ElkNode, ElkPoint } from 'elkjs/lib/elk-api'
import type { Node } from './fold'

export const size = { width: 208, height: 74 }

const letter = 6.1 // the average width of a label's character, in pixels
const few = 4 // the maximum number of inputs with separate ports; more would be indistinguishable

export interface Line {
  path: string
  label?: { x: number; y: number }
}

export interface Arranged {
  places: Map<string, { x: number; y: number }>
  lines: Map<string, Line>
  width: number
  height: number
  down: boolean // top to bottom instead of left to right
  scale: number // the zoom level at which the whole graph fits the viewport
}

export interface Room {
  width: number
  height: number
}

/** legible is the minimum zoom level at which operators are readable. */
export const legible = 0.55

export const lineOf = (from: string, to: string, k: number) => `${from} ${to} ${k}`
export const labelOf = (i: Node['inputs'][number]) => (i.key.length > 0 && !i.feedback ? `by ${i.key.join(', ')}` : '')

/**
 * arrange lays out nodes along the longer side of the viewport. If that is not legible, it also tries a layout across the
 * viewport on a phone, or in several rows elsewhere, and returns the layout with the higher zoom level.
 */
export async function arrange(layout: (graph: ElkNode) => Promise<ElkNode>, nodes: readonly Node[], room: Room): Promise<Arranged> {
  const tall = room.height > room.width
  const first = arranged(await layout(wished(nodes, tall)), tall, room)
  if (first.scale >= legible) return first
  const graph = wished(nodes, false)
  const other = await layout(tall ? graph : { ...graph, layoutOptions: { ...graph.layoutOptions, ...rows(room) } }).catch(() => undefined)
  const second = other && isWhole(other) ? arranged(other, false, room) : first
  return second.scale > first.scale ? second : first
}

const rows = (room: Room) => ({
  'elk.aspectRatio': String(room.width / room.height),
  'elk.layered.wrapping.strategy': 'MULTI_EDGE',
  'elk.layered.wrapping.additionalEdgeSpacing': '12',
})

/** isWhole reports whether every edge ends at an operator. In rows, ELK loses the ends of some edges that bypass operators. */
function isWhole({ children = [], edges = [] }: ElkNode): boolean {
  const touches = (p: ElkPoint | undefined, id: string | undefined) => {
    const { x = 0, y = 0, width = 0, height = 0 } = children.find((c) => c.ports?.some((port) => port.id === id)) ?? {}
    return p !== undefined && p.x >= x - 1 && p.x <= x + width + 1 && p.y >= y - 1 && p.y <= y + height + 1
  }
  return edges.every((e) => touches(e.sections?.[0]?.startPoint, e.sources[0]) && touches(e.sections?.at(-1)?.endPoint, e.targets[0]))
}

/**
 * wished returns the input graph for ELK. Nodes keep the server's order, so that a small change to a graph does not
 * rearrange it.
 */
function wished(nodes: readonly Node[], down: boolean): ElkNode {
  const known = new Set(nodes.map((n) => n.operator))
  const [into, outOf] = down ? ['NORTH', 'SOUTH'] : ['WEST', 'EAST']
  const port = (id: string, side: string) => ({ id, width: 0, height: 0, layoutOptions: { 'elk.port.side': side } })
  const portOf = (n: Node, k: number) => `${n.operator} <${n.inputs.length > few ? '' : k}`
  return {
    id: 'graph',
    layoutOptions: {
      'elk.algorithm': 'layered',
      'elk.direction': down ? 'DOWN' : 'RIGHT',
      'elk.edgeRouting': 'ORTHOGONAL',
      'elk.padding': '[top=12,left=12,bottom=12,right=12]',
      'elk.spacing.nodeNode': '18',
      'elk.spacing.edgeNode': '14',
      'elk.spacing.edgeEdge': '10',
      'elk.layered.spacing.nodeNodeBetweenLayers': down ? '34' : '48',
      'elk.layered.spacing.edgeNodeBetweenLayers': '14',
      'elk.layered.spacing.edgeEdgeBetweenLayers': '9',
      'elk.layered.considerModelOrder.strategy': 'NODES_AND_EDGES',
      'elk.layered.crossingMinimization.forceNodeModelOrder': 'true',
      'elk.layered.cycleBreaking.strategy': 'GREEDY_MODEL_ORDER',
      'elk.layered.feedbackEdges': 'true',
      'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
    },
    children: nodes.map((n) => ({
      id: n.operator,
      ...size,
      layoutOptions: { 'elk.portConstraints': 'FIXED_SIDE' },
      ports: [...new Set(n.inputs.map((_, k) => portOf(n, k)))].map((id) => port(id, into!)).concat(port(`${n.operator} >`, outOf!)),
    })),
    edges: nodes.flatMap((n) =>
      n.inputs.flatMap((i, k) => {
        const text = labelOf(i)
        return known.has(i.operator)
          ? {
              id: lineOf(i.operator, n.operator, k),
              sources: [`${i.operator} >`],
              targets: [portOf(n, k)],
              layoutOptions: { 'elk.layered.priority.direction': i.feedback ? '0' : '10' },
              labels: text ? [{ text, width: text.length * letter + 8, height: 16, layoutOptions: { 'elk.edgeLabels.inline': 'true' } }] : [],
            }
          : []
      }),
    ),
  }
}

/** arranged converts the layout that ELK returns. */
function arranged({ children = [], edges = [], width = 0, height = 0 }: ElkNode, down: boolean, room: Room): Arranged {
  return {
    places: new Map(children.map((c) => [c.id, { x: c.x ?? 0, y: c.y ?? 0 }])),
    lines: new Map(
      edges.map((e) => {
        const at = e.labels?.[0]
        return [
          e.id,
          {
            path: (e.sections ?? []).map(pathOf).join(' '),
            ...(at && { label: { x: (at.x ?? 0) + (at.width ?? 0) / 2, y: (at.y ?? 0) + (at.height ?? 0) / 2 } }),
          },
        ]
      }),
    ),
    width,
    height,
    down,
    scale: Math.min(1, room.width / Math.max(width, 1), room.height / Math.max(height, 1)),
  }
}

/** pathOf returns the SVG path of an edge, with rounded corners. */
function pathOf({ startPoint, bendPoints = [], endPoint }: ElkEdgeSection): string {
  const points = [startPoint, ...bendPoints, endPoint]
  const corner = (before: ElkPoint, at: ElkPoint, after: ElkPoint) => {
    const r = Math.min(8, distance(before, at) / 2, distance(at, after) / 2)
    return `L${toward(at, before, r)} Q${at.x},${at.y} ${toward(at, after, r)}`
  }
  return [`M${startPoint.x},${startPoint.y}`, ...bendPoints.map((at, i) => corner(points[i]!, at, points[i + 2]!)), `L${endPoint.x},${endPoint.y}`].join(' ')
}

const distance = (a: ElkPoint, b: ElkPoint) => Math.hypot(a.x - b.x, a.y - b.y)

function toward(from: ElkPoint, to: ElkPoint, by: number): string {
  const all = distance(from, to) || 1
  return `${from.x + ((to.x - from.x) * by) / all},${from.y + ((to.y - from.y) * by) / all}`
}

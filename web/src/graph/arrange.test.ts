import ELK from 'elkjs/lib/elk.bundled.js'
import { expect, test } from 'vitest'
import { arrange, legible, lineOf, size } from './arrange'
import type { Node } from './fold'

const node = (operator: string, ...from: string[]): Node => ({
  operator, kind: 'udf', parallelism: 1, topic: '', state: [], inputs: from.map((name) => ({ operator: name.replace('~', ''), partitioning: 'hash', key: ['user'], feedback: name.startsWith('~') })),
})
const elk = new ELK()
const desk = { width: 1100, height: 460 }
const phone = { width: 340, height: 920 }
const place = (nodes: Node[], room = desk) => arrange((graph) => elk.layout(graph), nodes, room)
const minute = 60_000 // a timeout that allows for a busy machine

const job = [node('a'), node('b'), node('clean', 'b'), node('join', 'a', 'clean', '~out'), node('out', 'join')]

test.each([desk, phone])('an operator stands behind all that it reads from, and none covers another: $width × $height', async (room) => {
  const { places, down } = await place(job, room)
  expect(down).toBe(room === phone)
  const [along, long] = down ? (['y', size.height] as const) : (['x', size.width] as const)
  for (const n of job) {
    for (const i of n.inputs) if (!i.feedback) expect(places.get(n.operator)?.[along]).toBeGreaterThan((places.get(i.operator)?.[along] ?? 0) + long)
  }
  const all = [...places.values()]
  all.forEach((p, i) => all.slice(i + 1).forEach((q) => expect(Math.abs(p.x - q.x) >= size.width || Math.abs(p.y - q.y) >= size.height).toBe(true)))
}, minute)

test('no line runs through an operator', async () => {
  const nodes = [node('in'), node('one', 'in'), node('two', 'one'), node('three', 'two', '~last'), node('last', 'three', 'in', 'one')]
  const { places, lines } = await place(nodes)
  expect(lines.size).toBe(7)
  for (const { path } of lines.values()) {
    const points = [...path.matchAll(/(-?[\d.]+),(-?[\d.]+)/g)].map((m) => [Number(m[1]), Number(m[2])] as const)
    for (const [i, [x, y]] of points.slice(1).entries()) {
      const [fromX, fromY] = points[i]!
      for (const p of places.values()) {
        const beside = Math.max(x, fromX) <= p.x || Math.min(x, fromX) >= p.x + size.width || Math.max(y, fromY) <= p.y || Math.min(y, fromY) >= p.y + size.height
        expect(beside, `${path} and ${JSON.stringify(p)}`).toBe(true)
      }
    }
  }
  expect(lines.get(lineOf('in', 'one', 0))?.label).toBeDefined()
}, minute)

test('added operators keep the order of existing ones', async () => {
  const branches = (...names: string[]) => [node('in'), ...names.map((n) => node(n, 'in')), node('out', ...names)]
  const order = async (nodes: Node[]) => {
    const { places } = await place(nodes)
    return nodes.slice(1, -1).map((n) => n.operator).toSorted((a, b) => (places.get(a)?.y ?? 0) - (places.get(b)?.y ?? 0))
  }
  const few = ['d', 'a', 'g', 'c', 'f']
  const more = ['d', 'b', 'a', 'g', 'h', 'c', 'e', 'f']
  expect(await order(branches(...few))).toEqual(few)
  expect(await order(branches(...more))).toEqual(more)
}, minute)

test('a long graph wraps into rows, and a wide graph is rotated on a phone', async () => {
  const long = await place([node('0'), ...Array.from({ length: 14 }, (_, i) => node(String(i + 1), String(i)))])
  expect(long.scale).toBeGreaterThanOrEqual(legible)
  expect((await place([node('in'), ...Array.from({ length: 20 }, (_, i) => node(String(i), 'in'))], phone)).down).toBe(false)
}, minute)

test('a graph does not wrap if that would disconnect an edge', async () => {
  const nodes = [node('a'), node('b'), ...Array.from({ length: 12 }, (_, i) => node(`s${i}`, i ? `s${i - 1}` : 'a', ...(i % 5 === 2 ? ['b'] : [])))]
  const { places, lines } = await place(nodes)
  for (const n of nodes) {
    for (const [k, i] of n.inputs.entries()) {
      const [x = NaN, y = NaN] = (lines.get(lineOf(i.operator, n.operator, k))?.path.match(/[^ L]+$/)?.[0] ?? '').split(',').map(Number)
      const at = places.get(n.operator)!
      expect(Math.abs(x - at.x)).toBeLessThan(2)
      expect(y > at.y && y < at.y + size.height).toBe(true)
    }
  }
}, minute)

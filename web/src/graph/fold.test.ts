import { expect, test } from 'vitest'
import { fold, type Node } from './fold'

const node = (operator: string, ...from: string[]): Node => ({
  operator,
  kind: operator.startsWith('x') ? 'calc' : 'udf',
  parallelism: 1,
  topic: '',
  state: [],
  inputs: from.map((name) => ({ operator: name.replace(/[~#]/, ''), partitioning: name.startsWith('#') ? 'hash' : 'chained', key: name.startsWith('#') ? ['k'] : [], feedback: name.startsWith('~') })),
})
const edges = (nodes: Node[]) => nodes.map((n) => `${n.operator} < ${n.inputs.map((i) => `${i.feedback ? '~' : ''}${i.operator}${i.partitioning === 'hash' ? `#${i.key.join()}` : ''}`).join(' ')}`)
const inner = (n: Node) => n.kind === 'calc'

test('hidden operators are replaced by their inputs, and the partitioning is kept', () => {
  expect(edges(fold([node('a'), node('x1', 'a'), node('x2', '#x1'), node('b', 'x2'), node('c', 'x1', 'a')], inner))).toEqual(['a < ', 'b < a#k', 'c < a'])
})

test('folding terminates for a cycle through internal operators', () => {
  expect(edges(fold([node('in'), node('x1', 'in', '~x2'), node('f', 'x1'), node('x2', 'f')], inner))).toEqual(['in < ', 'f < in ~f'])
})

test('a graph with only internal operators is not folded', () => {
  expect(fold([node('x1'), node('x2', 'x1')], inner)).toHaveLength(2)
})

import type { GraphInput, GraphOperator } from '../api/gen/weir/v1/pipeline_pb'

export type Node = Pick<GraphOperator, 'operator' | 'kind' | 'parallelism' | 'topic' | 'state'> & Partial<Pick<GraphOperator, 'label' | 'line'>> & { inputs: Pick<GraphInput, 'operator' | 'partitioning' | 'key' | 'feedback'>[] }

// The operator kinds that the planner inserts between the operators that the user has named. They neither store rows nor
// make decisions about them.
const innerKinds = new Set(['calc', 'project', 'union', 'unnest', 'repeat', 'udf.calc', 'ingress', 'outbox', 'parked', 'fetch'])

/** isInner reports whether a node is an internal detail that does not help to understand the pipeline. */
export function isInner(n: Node): boolean {
  return innerKinds.has(n.kind) || isLetters(n.operator) || ['functions.messages', 'functions.replies', 'functions.committed', 'functions.stored'].includes(n.operator)
}

/** isLetters reports whether an operator is a dead-letter sink. Each independent part of a pipeline has its own. */
export function isLetters(operator: string): boolean {
  return operator.split('.')[0] === 'dead_letters'
}

/** fold removes nodes and connects their inputs to their consumers. At least one node remains. */
export function fold(graph: readonly Node[], out: (n: Node) => boolean): Node[] {
  const byName = new Map(graph.map((n) => [n.operator, n]))
  const kept = graph.filter((n) => !out(n))
  if (kept.length === 0) return [...graph]
  const through = (input: Node['inputs'][number], seen: ReadonlySet<string>): Node['inputs'] => {
    const from = byName.get(input.operator)
    if (!from || !out(from)) return from ? [input] : []
    if (seen.has(from.operator)) return []
    const passed = new Set([...seen, from.operator])
    return from.inputs.flatMap((i) => through(i, passed)).map((i) => ({ ...i, partitioning: input.partitioning === 'chained' ? i.partitioning : input.partitioning, key: input.key.length ? input.key : i.key, feedback: i.feedback || input.feedback }))
  }
  return kept.map((n) => {
    const inputs = n.inputs.flatMap((i) => through(i, new Set([n.operator])))
    return { ...n, inputs: inputs.filter((i, k) => inputs.findIndex((x) => x.operator === i.operator && x.feedback === i.feedback) === k) }
  })
}

import type { DependencyNode } from '../api/gen/weir/v1/changeset_pb'
import type { Entity } from './model'

/** dependenciesOf draws each object after the objects that it uses. It omits an arrow that a longer path implies. */
export function dependenciesOf(namespace: string, nodes: readonly DependencyNode[]): Entity[] {
  const byID = new Map(nodes.map((n) => [n.id, n]))
  const idOf = (n: DependencyNode) => `${n.kind} ${n.name}`
  return nodes.map((n) => {
    const implied = new Set(n.uses.flatMap((id) => byID.get(id)?.uses ?? []))
    for (const id of implied) for (const next of id === n.id ? [] : (byID.get(id)?.uses ?? [])) implied.add(next)
    const direct = n.uses.filter((id) => !implied.has(id) || implied.has(n.id)) // a cycle implies every arrow
    return { id: idOf(n), kind: n.kind as Entity['kind'], materialized: n.kind === 'materialized view', namespace, name: n.name, detail: '', inputs: direct.flatMap((id) => byID.get(id) ?? []).map(idOf) }
  })
}

import type { GraphOperator } from '../api/gen/weir/v1/pipeline_pb'
import { isInner, isLetters } from '../graph/fold'

/** Entity is a node of the lineage graph. */
export interface Entity {
  id: string
  kind: 'topic' | 'pipeline' | 'materialized view' | 'view' | 'external' | 'table' | 'function' | 'model' | 'catalog' | 'module' | 'secret' | 'schedule'
  /** Set for a materialized view, whichever kind it is shown as. */
  materialized?: boolean
  namespace: string
  name: string
  /** The connector of an external system, or the state of a pipeline. */
  detail: string
  /** The IDs of the entities that feed this one. */
  inputs: string[]
}

export interface PipelineGraph {
  name: string
  state: string
  graph: readonly GraphOperator[]
}

interface Config {
  name?: string
  connector?: string
  options?: Record<string, unknown>
}

/** endpointOf returns the topic, view or external system that an operator reads or writes, if any. */
function endpointOf(namespace: string, pipeline: string, o: GraphOperator): Entity | undefined {
  const { name = '', connector, options } = (JSON.parse(o.config || '{}') ?? {}) as Config
  const option = (...keys: string[]) => keys.map((k) => options?.[k]).find((v): v is string => typeof v === 'string') ?? ''
  const own = (kind: 'topic' | 'view', qualified: string): Entity => {
    const [owner = '', local = ''] = qualified.includes('/') ? qualified.split('/') : [namespace, qualified]
    return { id: `${kind} ${owner === namespace ? local : qualified}`, kind, materialized: kind === 'view', namespace: owner, name: local, detail: '', inputs: [] }
  }
  if (o.kind === 'view') return own('view', name)
  if (o.topic) return own('topic', o.topic)
  if (connector === 'view') return own('view', option('view'))
  if (typeof connector !== 'string' || connector === 'values') return undefined
  const target = option('table', 'topic', 'topic_pattern', 'path', 'index', 'stream', 'subject', 'queue')
  // Pipelines share a node only if they name the same object on the same server.
  const identity = target ? `${option('url', 'brokers', 'host')} ${option('database')} ${target}` : `${pipeline} ${o.operator}`
  return { id: `external ${connector} ${identity}`, kind: 'external', namespace, name: target || o.label.replace(/^(source|sink) /, '') || o.operator, detail: connector, inputs: [] }
}

/** lineageOf connects pipelines through the topics, views and external systems that they read and write. */
export function lineageOf(namespace: string, pipelines: readonly PipelineGraph[]): Entity[] {
  const entities = new Map<string, Entity>()
  const intern = (e: Entity) => entities.get(e.id) ?? (entities.set(e.id, e), e)
  const connect = (from: Entity, to: Entity) => to.inputs.includes(from.id) || to.inputs.push(from.id)
  const readTopics = new Set(pipelines.flatMap((p) => p.graph.filter((o) => o.kind === 'source').map((o) => o.topic)))
  for (const { name, state, graph } of pipelines) {
    const pipeline = intern({ id: `pipeline ${name}`, kind: 'pipeline', namespace, name, detail: state, inputs: [] })
    for (const o of graph) {
      // Every pipeline has a dead-letter topic, which matters here only if another pipeline reads it.
      const hidden = isLetters(o.operator) ? !o.topic || !readTopics.has(o.topic) : isInner(o)
      const endpoint = hidden ? undefined : endpointOf(namespace, name, o)
      if (!endpoint) continue
      if (o.kind === 'sink' || o.kind === 'view') connect(pipeline, intern(endpoint))
      else connect(intern(endpoint), pipeline)
    }
  }
  return [...entities.values()]
}

/** related returns an entity with everything upstream and downstream of it. */
export function related(entities: readonly Entity[], id: string): Entity[] {
  const reach = (neighbors: (id: string) => string[]) => {
    const found = new Set([id])
    for (const at of found) for (const next of neighbors(at)) found.add(next)
    return found
  }
  const upstream = reach((at) => entities.find((e) => e.id === at)?.inputs ?? [])
  const downstream = reach((at) => entities.filter((e) => e.inputs.includes(at)).map((e) => e.id))
  return entities.filter((e) => upstream.has(e.id) || downstream.has(e.id))
}

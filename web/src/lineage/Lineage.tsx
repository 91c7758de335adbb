import { useQuery, useQueryClient, type QueryClient } from '@tanstack/react-query'
import { useMemo } from 'react'
import { Link } from 'wouter'
import { pipelines } from '../api/client'
import { at, useFilter, useNamespace } from '../app/place'
import { useTitle } from '../app/title'
import { changeSets } from '../projects/client'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { dependenciesOf } from './dependencies'
import { Diagram, linkOf } from './Diagram'
import { lineageOf, related, type Entity } from './model'

const maxPipelines = 200

/** load reads the job graph of each revision once. Later calls only list the pipelines. */
async function load(queries: QueryClient, namespace: string) {
  const all = (await pipelines.listPipelines({ namespace })).pipelines.filter((p) => p.replaces === '')
  const graphs = await Promise.all(
    all.slice(0, maxPipelines).map(async ({ name, uid, revision, state, asleepSince }) => {
      const graph = await queries
        .fetchQuery({
          queryKey: ['job graph', uid, String(revision)],
          staleTime: Infinity,
          queryFn: async () => {
            const { graph } = await pipelines.getPipeline({ namespace, name })
            if (graph.length === 0) throw new Error(`cannot read the job graph of pipeline ${name}`)
            return graph
          },
        })
        .catch(() => []) // reported as unreadable
      return { name, state: asleepSince ? 'asleep' : state, graph }
    }),
  )
  return { entities: lineageOf(namespace, graphs), omitted: all.length - graphs.length, unreadable: graphs.filter((g) => g.graph.length === 0).map((g) => g.name) }
}

async function loadDependencies(namespace: string) {
  return { entities: dependenciesOf(namespace, (await changeSets.listDependencies({ namespace })).nodes), omitted: 0, unreadable: [] }
}

/** Lineage shows how the topics, pipelines and views of a namespace feed each other, or how all of its objects depend on each other. */
export default function Lineage() {
  const namespace = useNamespace()
  useTitle('Lineage', namespace)
  const queries = useQueryClient()
  const [wanted, setFocus] = useFilter('focus', '', true)
  const [mode, setMode] = useFilter('show', 'flow', true)
  const isFlow = mode !== 'dependencies'
  const lineage = useQuery({ queryKey: ['lineage', namespace, isFlow], queryFn: () => (isFlow ? load(queries, namespace) : loadDependencies(namespace)), refetchInterval: 15_000 })
  const all = lineage.data?.entities
  const focus = all?.some((e) => e.id === wanted) ? wanted : ''
  const shown = useMemo(() => (focus ? related(all ?? [], focus) : (all ?? [])), [all, focus])
  const caption = isFlow ? 'Inputs and outputs' : 'Objects'
  const empty = (
    <p>
      No pipelines yet. <Link href={at(namespace, 'new')}>Create a pipeline</Link> to see its sources and results here.
    </p>
  )
  return (
    <>
      <div className="head">
        <h1>Lineage</h1>
        <span className="dim">{isFlow ? `How the topics, pipelines and views in ${namespace} feed each other` : `Arrows lead from each object in ${namespace} to the objects that use it`}</span>
        <div className="end">
          <select aria-label="Show" value={isFlow ? 'flow' : mode} onChange={(e) => setMode(e.target.value)}>
            <option value="flow">Data flow</option>
            <option value="dependencies">Dependencies</option>
          </select>
          <select aria-label="Focus" value={focus} onChange={(e) => setFocus(e.target.value)}>
            <option value="">Whole namespace</option>
            {all
              ?.filter((e) => e.kind !== 'external')
              .map((e) => e.id)
              .sort()
              .map((id) => <option key={id}>{id}</option>)}
          </select>
        </div>
      </div>
      <Show view={viewOf(lineage, (l) => l.entities.length === 0)} empty={empty}>
        {({ entities, omitted, unreadable }) => (
          <>
            {omitted > 0 && <p className="hot">Only the first {maxPipelines} pipelines are shown; {omitted} more exist.</p>}
            {unreadable.length > 0 && <p className="hot">The inputs and outputs of these pipelines cannot be read: {unreadable.join(', ')}.</p>}
            <Diagram entities={shown} focus={focus} />
            <h2>{caption}</h2>
            <Table
              caption={caption}
              rows={shown.filter((e) => !isFlow || e.kind === 'pipeline')}
              rowKey={(p) => p.id}
              columns={[
                { name: isFlow ? 'Pipeline' : 'Object', cell: (p) => (isFlow ? <Link href={linkOf(p)}>{p.name}</Link> : <Names entities={[p]} />) },
                { name: isFlow ? 'Reads' : 'Uses', cell: (p) => <Names entities={entities.filter((e) => p.inputs.includes(e.id))} /> },
                { name: isFlow ? 'Writes' : 'Used by', cell: (p) => <Names entities={entities.filter((e) => e.inputs.includes(p.id))} /> },
              ]}
            />
          </>
        )}
      </Show>
    </>
  )
}

function Names({ entities }: { entities: Entity[] }) {
  return entities.map((e) => (
    <div key={e.id}>
      <span className="dim">{e.kind === 'external' ? e.detail : e.kind}</span> {linkOf(e) === '' ? e.name : <Link href={linkOf(e)}>{e.name}</Link>}
    </div>
  ))
}

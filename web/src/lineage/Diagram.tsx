import { useMemo } from 'react'
import { Link } from 'wouter'
import { at } from '../app/place'
import type { Node } from '../graph/fold'
import { useArranged } from '../graph/useArranged'
import { Icon, type Picture } from '../ui/Icon'
import { State } from '../ui/State'
import type { Entity } from './model'

const unlimited = { width: 1e7, height: 1e6 } // the diagram scrolls, so the layout always runs from left to right
const pageWidth = 1000
const minZoom = 0.75
const icons: Record<Entity['kind'], Picture> = {
  topic: 'topics',
  pipeline: 'pipelines',
  'materialized view': 'views',
  view: 'views',
  external: 'cluster',
  table: 'sql',
  function: 'functions',
  model: 'functions',
  catalog: 'cluster',
  module: 'modules',
  secret: 'access',
  schedule: 'projects',
}

/** linkOf returns the page of an entity, or an empty string if it has none. */
export function linkOf(e: Entity): string {
  if (e.materialized) return `${at(e.namespace, 'views')}?name=${encodeURIComponent(e.name)}`
  return ['topic', 'pipeline', 'module'].includes(e.kind) ? at(e.namespace, `${e.kind}s`, e.name) : ''
}

const nodeOf = (e: Entity): Node => ({
  operator: e.id,
  kind: e.kind,
  parallelism: 1,
  topic: '',
  state: [],
  inputs: e.inputs.map((operator) => ({ operator, partitioning: '', key: [], feedback: false })),
})

/** Diagram draws entities as links, with arrows in the direction of the data. */
export function Diagram({ entities, focus }: { entities: readonly Entity[]; focus: string }) {
  const drawn = useArranged(useMemo(() => entities.map(nodeOf), [entities]), unlimited)
  if (!drawn) return <p className="dim appears">Loading …</p>
  const { width, height, lines, places } = drawn
  const placed = entities.flatMap((entity) => {
    const place = places.get(entity.id)
    return place ? { entity, ...place } : []
  })
  placed.sort((a, b) => a.x - b.x || a.y - b.y) // the tab order follows the data
  return (
    <section className="card lineage" aria-label="Lineage graph" tabIndex={0}>
      <div style={{ width, height, zoom: Math.max(minZoom, Math.min(1, pageWidth / width)) }}>
        <svg className="edges" width={width} height={height} aria-hidden="true">
          <marker id="arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto">
            <path d="M0 0 8 4 0 8z" fill="var(--dim)" stroke="none" />
          </marker>
          {[...lines].map(([id, line]) => (
            <path key={id} d={line.path} markerEnd="url(#arrow)" />
          ))}
        </svg>
        {placed.map(({ entity: e, x, y }) => {
          const props = { className: `operator ${e.kind === 'pipeline' ? e.kind : ''}${e.id === focus ? ' chosen' : ''}`, style: { left: x, top: y }, title: e.name }
          const content = (
            <>
              <div className="what">
                <Icon name={icons[e.kind]} /> {e.kind === 'external' ? e.detail : e.kind}
              </div>
              <div className="name">{e.kind === 'external' ? e.name : e.id.slice(e.kind.length + 1)}</div>
              {e.kind === 'pipeline' && e.detail && (
                <div className="numbers">
                  <State name={e.detail} />
                </div>
              )}
            </>
          )
          return linkOf(e) === '' ? (
            <div key={e.id} {...props}>
              {content}
            </div>
          ) : (
            <Link key={e.id} href={linkOf(e)} {...props}>
              {content}
            </Link>
          )
        })}
      </div>
    </section>
  )
}

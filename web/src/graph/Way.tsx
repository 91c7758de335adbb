import { BaseEdge, type Edge, type EdgeProps } from '@xyflow/react'
import type { Line } from './arrange'

export type WayEdge = Edge<{ line: Line }, 'way'>

/** Way draws an edge along the route that the layout has computed. */
export function Way({ data, label, style, markerEnd }: EdgeProps<WayEdge>) {
  if (!data) return null
  const { path, label: at } = data.line
  return <BaseEdge path={path} {...(style && { style })} {...(markerEnd && { markerEnd })} {...(at && { label, labelX: at.x, labelY: at.y, labelStyle: { fill: 'var(--dim)', fontSize: 11 }, labelBgStyle: { fill: 'var(--sheet)' } })} />
}

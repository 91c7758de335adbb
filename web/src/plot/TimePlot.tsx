import { useEffect, useRef, useState } from 'react'
import uPlot from 'uplot'
import 'uplot/dist/uPlot.min.css'
import { useDark } from '../app/theme'
import { colourOf } from './colour'

export interface Line {
  name: string
  colour: string // the name of a CSS variable
  /** A null is a gap in the line. */
  values: readonly (number | null)[]
}

export interface Mark {
  at: number // Unix seconds
  text: string
  colour: string
}

interface Props {
  name: string
  times: readonly number[]
  lines: readonly Line[]
  marks: readonly Mark[]
  show: (value: number) => string
  /** The minimum upper bound of the axis. */
  top?: number
  /** The possible distances between the ticks of the axis, if its unit is not decimal. */
  steps?: number[]
}

const tickSeconds = [60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200] // the labels have no seconds
const near = 6 // pixels from a mark

/** TimePlot draws time series. The cursor shows their values, and is synchronized across all plots of the page. */
export function TimePlot({ name, times, lines, marks, show, top = 0, steps }: Props) {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(null)
  const latest = useRef({ marks, show })
  latest.current = { marks, show }
  const [at, setAt] = useState<number>()
  const [mark, setMark] = useState<Mark>()
  const dark = useDark()
  const look = lines.map((l) => `${l.name}:${l.colour}`).join()
  useEffect(() => {
    const box = place.current
    if (!box) return
    const axis = { stroke: colourOf('dim'), grid: { stroke: colourOf('line'), width: 1 }, ticks: { show: false }, font: '11px system-ui, sans-serif' }
    const made = new uPlot(
      {
        width: box.clientWidth,
        height: box.clientHeight,
        padding: [6, 4, 0, 0],
        legend: { show: false },
        cursor: { sync: { key: 'time' }, y: false, points: { size: 6 }, drag: { x: false, y: false } },
        scales: { y: { range: (_, _low, high) => [0, Math.max((high ?? 0) * 1.08, top, 1e-6)] } },
        axes: [
          { ...axis, grid: { show: false }, size: 22, space: 70, incrs: tickSeconds, values: (_, ticks) => ticks.map(clock) },
          { ...axis, size: 70, space: 30, ...(steps && { incrs: steps }), values: (_, ticks) => ticks.map((v) => latest.current.show(v)) },
        ],
        series: [{}, ...lines.map((l, i) => ({ stroke: colourOf(l.colour), width: 1.6, points: { show: false, filter: isolated }, ...(i === 0 && { fill: `${colourOf(l.colour, 0.12)}` }) }))],
        hooks: {
          setCursor: [(u) => setAt(u.cursor.idx ?? undefined), (u) => setMark(nearest(u, latest.current.marks))],
          draw: [(u) => drawMarks(u, latest.current.marks)],
        },
      },
      [[], ...lines.map(() => [])],
      box,
    )
    plot.current = made
    const watch = new ResizeObserver(() => made.setSize({ width: box.clientWidth, height: box.clientHeight }))
    watch.observe(box)
    return () => {
      watch.disconnect()
      made.destroy()
      plot.current = null
    }
  }, [dark, look, top, steps])
  useEffect(() => {
    plot.current?.setData([times as number[], ...lines.map((l) => l.values as (number | null)[])])
  }, [times, lines, dark, look, top, steps])
  const shown = at ?? times.length - 1
  return (
    <figure className="plot card">
      <figcaption>
        <h3>{name}</h3>
        <span className="number">{at !== undefined && times[at] ? clock(times[at]) : ''}</span>
        <div>
          {mark
            ? `${clock(mark.at)} ${mark.text}`
            : lines.map((l) => (
                <span key={l.name}>
                  <i style={{ background: `var(--${l.colour})` }} />
                  {l.name} <b>{l.values[shown] === null ? 'none' : show(l.values[shown] ?? 0)}</b>
                </span>
              ))}
        </div>
      </figcaption>
      <div className="canvas" ref={place} aria-hidden="true" />
    </figure>
  )
}

function clock(seconds: number): string {
  return new Date(seconds * 1000).toISOString().slice(11, 16)
}

function nearest(u: uPlot, marks: readonly Mark[]): Mark | undefined {
  const x = u.cursor.left ?? -1
  return x < 0 ? undefined : marks.find((m) => Math.abs(u.valToPos(m.at, 'x') - x) <= near)
}

function drawMarks(u: uPlot, marks: readonly Mark[]): void {
  const { ctx, bbox } = u
  ctx.save()
  ctx.lineWidth = devicePixelRatio
  ctx.setLineDash([3 * devicePixelRatio, 3 * devicePixelRatio])
  for (const m of marks) {
    const x = Math.round(u.valToPos(m.at, 'x', true))
    if (x < bbox.left || x > bbox.left + bbox.width) continue
    ctx.strokeStyle = colourOf(m.colour)
    ctx.beginPath()
    ctx.moveTo(x, bbox.top)
    ctx.lineTo(x, bbox.top + bbox.height)
    ctx.stroke()
  }
  ctx.restore()
}

/** isolated returns the indexes of a series' values that have gaps on both sides, so that no line shows them. */
function isolated(u: uPlot, series: number): number[] {
  const values = Array.from(u.data[series] ?? [], (v) => v ?? null)
  return values.flatMap((v, i) => (v !== null && (values[i - 1] ?? null) === null && (values[i + 1] ?? null) === null ? [i] : []))
}

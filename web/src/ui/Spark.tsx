const width = 96
const height = 22

/** pathOf returns the SVG path that plots values across the whole width. */
export function pathOf(values: readonly number[]): string {
  const top = Math.max(...values, 1e-9)
  const step = width / Math.max(values.length - 1, 1)
  return values.map((v, i) => `${i === 0 ? 'M' : 'L'}${(i * step).toFixed(1)} ${(height - 2 - (v / top) * (height - 4)).toFixed(1)}`).join('')
}

/** Spark is a sparkline. */
export function Spark({ values }: { values: readonly number[] }) {
  if (values.length < 2) return null
  const line = pathOf(values)
  return (
    <svg className="spark" viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
      <path className="under" d={`${line}V${height}H0Z`} />
      <path d={line} />
    </svg>
  )
}

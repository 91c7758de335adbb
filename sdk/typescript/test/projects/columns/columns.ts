// Vectorized functions: numbers in typed arrays, other columns in arrays, and one bad row among many.
import { columns } from "weir"

const In = { id: "int64", a: "float64", b: "float32", at: "timestamp", name: "utf8", maybe: "int32?" } as const
const Out = { id: "int64", sum: "float64", at: "timestamp", name: "utf8", maybe: "int32?" } as const

export const score = columns({ in: In, out: Out }, ({ id, a, b, at, name, maybe }, rows) => {
  const sum = new Float64Array(rows)
  for (let i = 0; i < rows; i++) {
    if (a[i] === -1) throw new RangeError(`row ${id[i]} is bad`)
    sum[i] = (a[i] ?? 0) + (b[i] ?? 0)
  }
  return { id, sum, at, name: name.map((n) => n.toUpperCase()), maybe }
})

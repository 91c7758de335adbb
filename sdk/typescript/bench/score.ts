// A score of two columns, computed row by row and vectorized.
import { columns, map } from "weir"

const In = { id: "int64", a: "float64", b: "float64" } as const
const Out = { id: "int64", score: "float64" } as const

export const rows = map({ in: In, out: Out }, ({ id, a, b }) => ({ id, score: a * 0.3 + b * 0.7 }))

export const whole = columns({ in: In, out: Out }, ({ id, a, b }, rows) => {
  const score = new Float64Array(rows)
  for (let i = 0; i < rows; i++) score[i] = (a[i] as number) * 0.3 + (b[i] as number) * 0.7
  return { id, score }
})

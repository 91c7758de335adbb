// Emits each number with the previous one of its key, as objects whose layouts the runtime's shortcuts must tell apart.
import { keyed } from "weir"

export const previous = keyed(
  "key",
  { in: { key: "utf8", n: "int64" }, state: { n: "int64" }, out: { n: "int64", before: "int64" } },
  (row, last) => {
    const { n } = row,
      before = last.n
    last.n = n
    Reflect.deleteProperty(row, "key") // the next row must have it again
    const layouts = [
      { n, before },
      { before, n },
      Object.freeze({ n, before }),
      Object.create({ n, before }),
      Object.defineProperty({ n, before: 0 }, "before", { get: () => before }),
    ]
    return layouts[Math.abs(n) % layouts.length]
  },
)

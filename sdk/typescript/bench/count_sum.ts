// The keyed counter of ../../c/bench/count_sum.c, for comparison with it.
import { keyed } from "weir"

export const count_sum = keyed(
  "key",
  {
    in: { key: "int64", value: "int64", pad: "utf8" },
    state: { count: "int64", sum: "int64" },
    out: { key: "int64", count: "int64", sum: "int64" },
  },
  (row, total) => {
    total.count++
    total.sum += row.value
    return { key: row.key, count: total.count, sum: total.sum }
  },
)

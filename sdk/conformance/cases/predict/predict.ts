import { map, model } from "weir"

const label = model<string>("risk.onnx#label")
const scores = model("risk.onnx#scores")
const linear = model("linear.onnx")

export const predict = map(
  { in: { amount: "float64", country: "utf8" }, out: { label: "utf8", score: "float64", sum: "float64" } },
  ({ amount, country }) => ({
    label: label.predict([amount, country])[0] ?? "",
    score: scores.predict([amount, country])[1] ?? 0,
    sum: [linear.predict([amount, 1]), ...linear.predictBatch([[0, 1], ...Array(998).fill(Float64Array.of(0, 1))])].reduce(
      (sum, [x = 0]) => sum + x,
      0,
    ),
  }),
)

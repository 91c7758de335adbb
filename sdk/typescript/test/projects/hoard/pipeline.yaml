pipeline: hoard
module: hoard.ts
sources:
  rows: {topic: rows, format: json, columns: "size:int32"}
operators:
  hoard: {function: hoard, input: rows}
sinks:
  out: {topic: out, input: hoard, format: json}

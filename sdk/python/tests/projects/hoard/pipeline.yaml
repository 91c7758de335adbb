pipeline: hoard
module: hoard.py
sources:
  rows: {topic: rows, format: json, columns: "size:int64"}
operators:
  hoard: {function: hoard, input: rows}
sinks:
  out: {topic: out, input: hoard, format: json}

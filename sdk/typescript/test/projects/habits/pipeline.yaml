pipeline: habits
module: habits.ts
sources:
  steps: { topic: steps, format: json, columns: "key:int64,habit:int64" }
operators:
  apply: { function: apply, input: steps }
sinks:
  out: { topic: out, input: apply, format: json }

pipeline: statics
module: statics.ts
sources:
  texts: { topic: texts, format: json, columns: "text:utf8" }
operators:
  groups: { function: groups, input: texts }
sinks:
  out: { topic: out, input: groups, format: json }

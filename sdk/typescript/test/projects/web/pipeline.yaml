pipeline: web
module: web.ts
sources:
  groups: {topic: groups, format: json, columns: "name:utf8"}
operators:
  evaluate: {function: evaluate, input: groups}
sinks:
  results: {topic: results, input: evaluate, format: json}

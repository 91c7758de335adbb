pipeline: toplevel
module: toplevel.ts
sources:
  rows: {topic: rows, format: json, columns: "id:utf8"}
operators:
  first: {function: append, input: rows}
  second: {function: append, input: first}
sinks:
  ids: {topic: ids, input: second, format: json}

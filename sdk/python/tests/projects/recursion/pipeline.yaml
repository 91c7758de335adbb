pipeline: recursion
module: recursion.py
sources:
  cases: {topic: cases, format: json, columns: "what:utf8"}
operators:
  recurse: {function: recurse, input: cases}
sinks:
  out: {topic: out, input: recurse, format: json}

pipeline: libraries
module: libraries.py
sources:
  uses: {topic: uses, format: json, columns: "text:utf8"}
operators:
  evaluate: {function: evaluate, input: uses}
sinks:
  out: {topic: out, input: evaluate, format: json}

# Standard output cannot be exactly once.
pipeline: p
sources:
  a: {topic: flights, format: json, columns: "origin:utf8"}
sinks:
  one: {file: out.jsonl, input: a}
  two: {file: "-", input: a, guarantee: exactly_once}
  three: {file: out.jsonl, input: a, guarantee: at_least_once}
  four: {file: out/, input: a, guarantee: exactly_once}

pipeline: recent
module: recent.ts
sources:
  visits: {topic: visits, format: json, columns: "user:utf8,page:utf8"}
operators:
  track: {function: track, input: visits}
sinks:
  out: {topic: out, input: track, format: json}

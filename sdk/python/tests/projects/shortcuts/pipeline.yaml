pipeline: shortcuts
module: shortcuts.py
sources:
  calls: {topic: calls, format: json, columns: "key:utf8,code:utf8,plain:bool"}
operators:
  call: {function: call, input: calls}
sinks:
  out: {topic: out, input: call, format: json}

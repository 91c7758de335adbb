pipeline: rules
module: judge
parallelism: 3
sources:
  orders: {topic: orders, columns: "origin:utf8,amount:int64"}
  rules: {topic: notes, columns: "kind:utf8,most:int32"}
operators:
  judge:
    function: judge
    config: {keys: ["${secret:nothing}", "${secret:absent}"]}
    inputs: {rules: {from: rules, broadcast: true}, orders: orders}
sinks:
  alerts: {topic: alerts, input: judge}

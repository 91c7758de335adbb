pipeline: rules
module: judge
parallelism: 3
sources:
  orders: {topic: orders, columns: "origin:utf8,amount:int64,kind:utf8,most:int32"}
operators:
  judge:
    function: judge
    inputs: {rules: {from: orders, broadcast: true}, orders: orders}
sinks:
  alerts: {topic: alerts, input: judge}

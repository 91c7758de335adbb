pipeline: endpoints
module: MODULE
endpoints:
  risk:
    url: http://127.0.0.1:1
    headers: {Authorization: "Bearer ${secret:risk-key}"}
sources:
  payments: {topic: payments, format: json, columns: "user:utf8,merchant:utf8,amount:int64"}
operators:
  endpoints: {function: endpoints, input: payments}
sinks:
  out: {topic: out, input: endpoints, format: json}

pipeline: races
module: MODULE
endpoints:
  ledger: {url: "http://127.0.0.1:1"}
functions:
  types: [conformance/auction, conformance/courier, conformance/booking]
  egress:
    - {id: conformance/events, topic: events}

pipeline: fraud
module: fraud.wasm
parallelism: 2

functions:
  ingress:
    - topic: transactions                     # keyed by account; one instance per transaction
      to: com.example/transaction-manager
      id: {field: id}
      typename: com.example/Transaction
    - topic: confirmations                    # keyed by account
      to: com.example/fraud-count
      typename: com.example/ConfirmFraud
  egress:
    - {id: com.example/alerts, topic: alerts}
  http:
    allow: ["http://127.0.0.1:7171"]          # the score service
  config:
    com.example/merchant-scorer: {service: "http://127.0.0.1:7171"}

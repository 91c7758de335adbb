# The same application, with the merchant scorer as a remote function. Start its server first:
#
#     cd remote && go run .

pipeline: fraud
module: fraud.wasm
parallelism: 2

functions:
  types: [com.example/transaction-manager, com.example/fraud-count, com.example/model]
  remote:
    - {types: com.example/merchant-scorer, url: "http://127.0.0.1:8000"}
  ingress:
    - topic: transactions
      to: com.example/transaction-manager
      id: {field: id}
      typename: com.example/Transaction
    - topic: confirmations
      to: com.example/fraud-count
      typename: com.example/ConfirmFraud
  egress:
    - {id: com.example/alerts, topic: alerts}

pipeline: invoices
module: billing.py

functions:
  ingress:
    - {topic: charges, to: billing/ledger, id: {field: invoice}}
  egress:
    - {id: billing/invoices, topic: invoices}

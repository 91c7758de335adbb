project: billing

files:
  - sql/*.sql
  - invoices.yaml

topics:
  usage: {partitions: 2}
  charges: {}
  invoices: {}

secrets: [crm]

variables:
  crm_url: postgres://localhost:5432/crm
  quota: 1000
  quota_webhook: http://localhost:9000/quota
  archive: /tmp/billing/archive

environments:
  staging:
    namespace: staging
  production:
    namespace: production
    topics:
      usage: {partitions: 8}
    variables:
      crm_url: postgres://crm.internal:5432/crm
      quota: 1000000
      quota_webhook: https://hooks.example.com/quota
      archive: s3://billing/archive

CREATE TABLE usage (
  id STRING NOT NULL, account STRING NOT NULL, units BIGINT NOT NULL, used_at TIMESTAMP_LTZ(3) NOT NULL,
  WATERMARK FOR used_at AS used_at - INTERVAL '1' MINUTE
) WITH ('connector' = 'topic', 'topic' = 'usage', 'format' = 'json');

CREATE TABLE plans (account STRING, included BIGINT, unit_cents DECIMAL(10, 4), PRIMARY KEY (account) NOT ENFORCED) WITH (
  'connector' = 'postgres-cdc', 'url' = '${var:crm_url}', 'username' = 'postgres', 'password' = '${secret:crm}', 'table' = 'plans'
);

-- Clients retry, so an event can arrive more than once.
CREATE VIEW unique_usage AS
SELECT id, account, units, used_at, DATE_FORMAT(used_at, 'yyyy-MM') AS period
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY PROCTIME()) AS n FROM usage)
WHERE n = 1;

CREATE FUNCTION rate LANGUAGE WASM AS '../billing.py#rate';

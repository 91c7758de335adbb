CREATE TABLE archive (id STRING, account STRING, units BIGINT, used_at TIMESTAMP_LTZ(3), period STRING) PARTITIONED BY (period)
WITH ('connector' = 'file', 'path' = '${var:archive}/', 'format' = 'parquet');

INSERT INTO archive SELECT id, account, units, used_at, period FROM unique_usage;

-- Run weir sql -f tables.sql to create these for all queries and pipelines in the namespace.
CREATE OR REPLACE TABLE orders (
  id BIGINT, price DECIMAL(10, 2), city STRING,
  tax AS price * 0.25
) WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

CREATE OR REPLACE VIEW taxes AS
SELECT city, SUM(tax) AS tax FROM orders GROUP BY city;

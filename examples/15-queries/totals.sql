-- Totals per product, and the grand total.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

SELECT COALESCE(product, 'all') AS product, SUM(amount) AS amount FROM orders GROUP BY ROLLUP (product);

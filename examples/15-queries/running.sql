-- OVER window: each order with the customer's total over the last twenty minutes.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

SELECT id, SUM(amount) OVER (PARTITION BY customer ORDER BY at RANGE BETWEEN INTERVAL '20' MINUTE PRECEDING AND CURRENT ROW) AS spent
FROM orders;

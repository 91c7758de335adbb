-- Temporal join: each order with the discount that applied at the order's time.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE discounts (product STRING, percent INT, since TIMESTAMP_LTZ(3), PRIMARY KEY (product) NOT ENFORCED, WATERMARK FOR since AS since)
WITH ('connector' = 'topic', 'topic' = 'discounts', 'format' = 'json');

SELECT o.id, o.product, d.percent
FROM orders AS o JOIN discounts FOR SYSTEM_TIME AS OF o.at AS d ON d.product = o.product;

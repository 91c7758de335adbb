-- Interval join: orders that are paid within ten minutes. Rows are dropped from state once they can no longer match.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE payments (order_id BIGINT, at TIMESTAMP_LTZ(3), WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'payments', 'format' = 'json');

SELECT o.id, TIMESTAMPDIFF(MINUTE, o.at, p.at) AS minutes
FROM orders AS o JOIN payments AS p ON p.order_id = o.id AND p.at BETWEEN o.at AND o.at + INTERVAL '10' MINUTE;

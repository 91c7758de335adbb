-- Orders without a payment.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE payments (order_id BIGINT, at TIMESTAMP_LTZ(3), WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'payments', 'format' = 'json');

SELECT id, customer FROM orders AS o WHERE NOT EXISTS (SELECT * FROM payments AS p WHERE p.order_id = o.id);

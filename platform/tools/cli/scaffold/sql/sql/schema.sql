CREATE TABLE orders (id BIGINT, city STRING, amount DECIMAL(12, 2))
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

CREATE VIEW paid_orders AS
SELECT id, city, amount FROM orders WHERE amount > ${var:min_amount};

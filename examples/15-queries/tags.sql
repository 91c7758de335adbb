-- UNNEST: the number of orders per tag.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

SELECT tag, COUNT(*) AS orders FROM orders CROSS JOIN UNNEST(tags) AS t (tag) GROUP BY tag;

-- Session windows with a gap of ten minutes.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

SELECT DATE_FORMAT(window_start, 'HH:mm') AS start, SUM(amount) AS amount, COUNT(*) AS orders
FROM TABLE(SESSION(TABLE orders, DESCRIPTOR(at), INTERVAL '10' MINUTE))
GROUP BY window_start, window_end;

-- Pattern matching: customers whose order amounts rise and then fall.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

SELECT customer, first_order, most, less
FROM orders MATCH_RECOGNIZE (
  PARTITION BY customer ORDER BY at
  MEASURES A.id AS first_order, LAST(UP.id) AS most, DOWN.id AS less
  AFTER MATCH SKIP PAST LAST ROW
  PATTERN (A UP+ DOWN)
  DEFINE UP AS UP.amount > COALESCE(LAST(UP.amount, 1), A.amount), DOWN AS DOWN.amount < LAST(UP.amount)
);

-- CREATE TABLE AS SELECT: a table with the columns and rows of a query.
CREATE TABLE orders (id BIGINT, customer STRING, product STRING, amount BIGINT, at TIMESTAMP_LTZ(3), tags ARRAY<STRING>, WATERMARK FOR at AS at)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE dear WITH ('connector' = 'topic', 'topic' = 'dear', 'format' = 'json')
AS SELECT id, customer, amount FROM orders WHERE amount > 25;

CREATE TABLE sales (city STRING, amount DECIMAL(10, 2)) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');

-- One row per city, updated by every sale.
CREATE MATERIALIZED VIEW revenue AS SELECT city, SUM(amount) AS total, COUNT(*) AS n FROM sales GROUP BY city;

-- An append-only view.
CREATE MATERIALIZED VIEW large AS SELECT amount, city FROM sales WHERE amount >= 90;

-- One row.
CREATE MATERIALIZED VIEW overall AS SELECT COUNT(*) AS n FROM sales;

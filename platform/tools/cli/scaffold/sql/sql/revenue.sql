CREATE MATERIALIZED VIEW revenue AS
SELECT city, COUNT(*) AS orders, SUM(amount) AS total FROM paid_orders GROUP BY city;

-- The median and the geometric mean of the payments in each country. The functions' types come from their module.
CREATE TABLE payments (amount DECIMAL(10, 2), country STRING)
WITH ('connector' = 'topic', 'topic' = 'payments', 'format' = 'json');

CREATE AGGREGATE FUNCTION median LANGUAGE WASM AS 'fees.wasm#median';
CREATE AGGREGATE FUNCTION usual LANGUAGE WASM AS 'fees.wasm#usual';

SELECT country, median(amount) AS typical, ROUND(usual(amount), 2) AS usual, COUNT(*) AS payments
FROM payments
GROUP BY country;

-- Payments with a fee above 1. The functions are defined in fees.go.
CREATE TABLE payments (id BIGINT, amount DECIMAL(10, 2), country STRING, paid_at TIMESTAMP_LTZ(3))
WITH ('connector' = 'topic', 'topic' = 'payments', 'format' = 'json');

CREATE FUNCTION fee(amount DECIMAL(10, 2), country STRING) RETURNS DECIMAL(10, 2) LANGUAGE WASM AS 'fees.wasm#fee';
CREATE FUNCTION risk(amount DOUBLE, hour INT) RETURNS DOUBLE LANGUAGE WASM AS 'fees.wasm#risk';

SELECT id, fee(amount, country) AS fee, risk(amount, HOUR(paid_at)) > 0.5 AS odd
FROM payments
WHERE fee(amount, country) > 1;

CREATE MATERIALIZED VIEW totals AS
SELECT u.account, u.period, u.units, rate(u.units, p.included, p.unit_cents) AS cents
FROM (SELECT account, period, SUM(units) AS units FROM unique_usage GROUP BY account, period) AS u
JOIN plans AS p ON u.account = p.account;

-- A pipeline that uses only persistent tables.
CREATE MATERIALIZED VIEW taxes_now AS SELECT * FROM taxes;

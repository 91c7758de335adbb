-- Run this script in PostgreSQL, whose wal_level must be logical.
CREATE TABLE plans (account TEXT PRIMARY KEY, included BIGINT NOT NULL, unit_cents NUMERIC(10, 4) NOT NULL);

INSERT INTO plans VALUES ('acme', 100, 0.5);

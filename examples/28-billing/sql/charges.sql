-- The current charge of each invoice, for the functions in invoices.yaml.
CREATE TABLE charges (invoice STRING, period STRING, cents BIGINT, PRIMARY KEY (invoice) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'charges', 'format' = 'json');

INSERT INTO charges SELECT account || ':' || period, period, cents FROM totals;

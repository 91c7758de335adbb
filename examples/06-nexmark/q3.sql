-- Sellers in three states with auctions in category 10.
CREATE TABLE auction (
  id BIGINT,
  seller BIGINT,
  category BIGINT
) WITH ('connector' = 'nexmark', 'table' = 'auction', 'events' = '100000');
CREATE TABLE person (
  id BIGINT,
  name STRING,
  city STRING,
  state STRING
) WITH ('connector' = 'nexmark', 'table' = 'person', 'events' = '100000');

SELECT p.name, p.city, p.state, a.id
FROM auction AS a JOIN person AS p ON p.id = a.seller
WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA');

-- The average closing price per category.
CREATE TABLE auction (
  id BIGINT,
  `dateTime` TIMESTAMP(3),
  expires TIMESTAMP(3),
  category BIGINT,
  WATERMARK FOR `dateTime` AS `dateTime` - INTERVAL '4' SECOND
) WITH ('connector' = 'nexmark', 'table' = 'auction', 'events' = '100000');
CREATE TABLE bid (
  auction BIGINT,
  price BIGINT,
  `dateTime` TIMESTAMP(3),
  WATERMARK FOR `dateTime` AS `dateTime` - INTERVAL '4' SECOND
) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');

WITH sold AS (
  SELECT a.id, a.category, MAX(b.price) AS price
  FROM auction AS a JOIN bid AS b ON b.auction = a.id AND b.`dateTime` BETWEEN a.`dateTime` AND a.expires
  GROUP BY a.id, a.category
)
SELECT category, AVG(price) AS price FROM sold GROUP BY category;

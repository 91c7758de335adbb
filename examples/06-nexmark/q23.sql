-- Join bids with their bidders and the bidders' own auctions.
CREATE TABLE bid (
  bidder BIGINT,
  price BIGINT,
  channel STRING,
  url STRING,
  extra STRING
) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');
CREATE TABLE person (
  id BIGINT,
  name STRING,
  emailAddress STRING,
  creditCard STRING,
  city STRING,
  state STRING,
  extra STRING
) WITH ('connector' = 'nexmark', 'table' = 'person', 'events' = '100000');
CREATE TABLE auction (
  itemName STRING,
  description STRING,
  initialBid BIGINT,
  reserve BIGINT,
  `dateTime` TIMESTAMP(3),
  expires TIMESTAMP(3),
  seller BIGINT,
  category BIGINT,
  extra STRING,
  WATERMARK FOR `dateTime` AS `dateTime` - INTERVAL '4' SECOND
) WITH ('connector' = 'nexmark', 'table' = 'auction', 'events' = '100000');

SELECT b.bidder, b.price, b.channel, b.url, b.extra AS bid_extra,
  p.id, p.name, p.emailAddress, p.creditCard, p.city, p.state, p.extra AS person_extra,
  a.itemName, a.description, a.initialBid, a.reserve, a.`dateTime`, a.expires, a.seller, a.category, a.extra
FROM bid AS b JOIN person AS p ON p.id = b.bidder JOIN auction AS a ON a.seller = b.bidder;

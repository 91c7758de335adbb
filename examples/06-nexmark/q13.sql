-- Enrich bids with a lookup join on a small table.
CREATE TABLE bid (
  auction BIGINT,
  bidder BIGINT,
  price BIGINT,
  `dateTime` TIMESTAMP(3),
  `time` AS PROCTIME()
) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');
CREATE TABLE side (key BIGINT, `value` AS CAST(key AS STRING)) WITH (
  'connector' = 'datagen', 'rows-per-second' = '1000000',
  'fields.key.kind' = 'sequence', 'fields.key.start' = '0', 'fields.key.end' = '9999'
);

SELECT b.auction, b.bidder, b.price, b.`dateTime`, s.`value`
FROM bid AS b JOIN side FOR SYSTEM_TIME AS OF b.`time` AS s ON MOD(b.auction, 10000) = s.key;

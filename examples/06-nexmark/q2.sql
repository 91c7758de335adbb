-- Select the bids for one in 123 auctions.
CREATE TABLE bid (
  auction BIGINT,
  price BIGINT
) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');

SELECT auction, price FROM bid WHERE auction % 123 = 0;

-- Split the URL of each bid into its directories.
CREATE TABLE bid (
  auction BIGINT,
  bidder BIGINT,
  price BIGINT,
  channel STRING,
  url STRING
) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');

SELECT auction, bidder, price, channel, SPLIT_INDEX(url, '/', 3) AS first_part, SPLIT_INDEX(url, '/', 4) AS second_part, SPLIT_INDEX(url, '/', 5) AS third_part
FROM bid;

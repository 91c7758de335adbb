-- The auctions with the most bids, in 10-second windows that slide by 2 seconds.
CREATE TABLE bid (
  auction BIGINT,
  `dateTime` TIMESTAMP(3),
  WATERMARK FOR `dateTime` AS `dateTime` - INTERVAL '4' SECOND
) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');

WITH bids AS (
  SELECT auction, window_start, window_end, COUNT(*) AS num
  FROM TABLE(HOP(TABLE bid, DESCRIPTOR(`dateTime`), INTERVAL '2' SECOND, INTERVAL '10' SECOND))
  GROUP BY auction, window_start, window_end
), most AS (
  SELECT window_start, window_end, MAX(num) AS num FROM bids GROUP BY window_start, window_end
)
SELECT b.auction, b.num
FROM bids AS b JOIN most AS m ON b.window_start = m.window_start AND b.window_end = m.window_end AND b.num >= m.num;

-- Count the bids of each bidder in 10-second processing-time windows.
CREATE TABLE bid (bidder BIGINT, `time` AS PROCTIME()) WITH ('connector' = 'nexmark', 'table' = 'bid', 'events' = '100000');

SELECT bidder, COUNT(*) AS bids
FROM TABLE(TUMBLE(TABLE bid, DESCRIPTOR(`time`), INTERVAL '10' SECOND))
GROUP BY bidder, window_start, window_end;

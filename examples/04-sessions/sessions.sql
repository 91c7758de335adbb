-- The same pipeline in SQL only.
CREATE TABLE clicks (
  userId STRING, page STRING, agent STRING, clicktime TIMESTAMP_LTZ(3),
  WATERMARK FOR clicktime AS clicktime - INTERVAL '1' MINUTE
) WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');

SELECT userId, COUNT(*) AS clicks
FROM clicks
WHERE LOWER(agent) NOT LIKE '%bot%'
GROUP BY SESSION(clicktime, INTERVAL '30' MINUTE), userId;

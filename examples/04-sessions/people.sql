-- Calls the module's function from SQL to filter out robots.
CREATE TABLE clicks (
  userId STRING, page STRING, agent STRING, clicktime TIMESTAMP_LTZ(3),
  WATERMARK FOR clicktime AS clicktime - INTERVAL '1' MINUTE
) WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');

CREATE FUNCTION people
  RETURNS TABLE (userId STRING, clicktime TIMESTAMP_LTZ(3), WATERMARK FOR clicktime)
  LANGUAGE WASM AS 'sessions.wasm#people';

SELECT userId, COUNT(*) AS clicks
FROM people(TABLE clicks)
GROUP BY SESSION(clicktime, INTERVAL '30' MINUTE), userId;

CREATE TABLE quota_alerts (account STRING, period STRING, units BIGINT)
WITH ('connector' = 'http', 'url' = '${var:quota_webhook}');

-- Only the event that crosses the quota causes an alert.
INSERT INTO quota_alerts
SELECT account, period, total
FROM (SELECT account, period, units, SUM(units) OVER (PARTITION BY account, period ORDER BY used_at ROWS UNBOUNDED PRECEDING) AS total FROM unique_usage)
WHERE total > ${var:quota} AND total - units <= ${var:quota};

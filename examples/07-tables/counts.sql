-- Counts clicks per city and writes the result to an upsert topic.
SET 'pipeline.name' = 'counts';

CREATE TABLE clicks (city STRING, amount INT)
WITH ('connector' = 'topic', 'topic' = 'clicks', 'format' = 'json');

CREATE TABLE counts (city STRING, n BIGINT, PRIMARY KEY (city) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'counts');

INSERT INTO counts SELECT city, COUNT(*) FROM clicks GROUP BY city;

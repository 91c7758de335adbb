-- Reads the upsert topic and counts the cities for each number of clicks.
SET 'pipeline.name' = 'sizes';

CREATE TABLE counts (city STRING, n BIGINT, PRIMARY KEY (city) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'counts');

CREATE TABLE sizes (n BIGINT, cities BIGINT, PRIMARY KEY (n) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'sizes');

INSERT INTO sizes SELECT n, COUNT(*) FROM counts GROUP BY n;

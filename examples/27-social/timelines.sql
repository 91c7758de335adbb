CREATE TABLE posts (author STRING, id BIGINT, body STRING, posted_ms BIGINT)
WITH ('connector' = 'topic', 'topic' = 'posts', 'format' = 'json');

CREATE TABLE follows (reader STRING, author STRING, active BOOLEAN)
WITH ('connector' = 'topic', 'topic' = 'follows', 'format' = 'json');

CREATE VIEW active_follows AS
SELECT reader, author FROM follows GROUP BY reader, author HAVING LAST_VALUE(active);

-- Both keys start with reader, the column that session tokens are bound to.
CREATE MATERIALIZED VIEW followed AS SELECT reader, author FROM active_follows WHERE reader <> author;

CREATE MATERIALIZED VIEW timeline AS
SELECT f.reader, p.author, p.id, MAX(p.body) AS body, MAX(p.posted_ms) AS posted_ms
FROM active_follows f JOIN posts p ON p.author = f.author
GROUP BY f.reader, p.author, p.id;

-- A session finds its reader's rows without scanning the views.
CREATE INDEX followed_by_reader ON followed (reader);
CREATE INDEX timeline_by_reader ON timeline (reader, posted_ms DESC);

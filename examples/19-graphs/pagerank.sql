-- PageRank with a damping factor of 0.85, after 50 iterations. The scores add up to 1.
CREATE TABLE edges (src BIGINT, dst BIGINT, weight BIGINT) WITH ('connector' = 'file', 'path' = 'testdata/edges.csv', 'format' = 'csv');
CREATE TABLE answer (node BIGINT, score DOUBLE) WITH ('connector' = 'print', 'format' = 'csv');

INSERT INTO answer
WITH RECURSIVE
  nodes AS (SELECT src AS node FROM edges UNION SELECT dst FROM edges),
  links AS (
    SELECT src, dst, 1e0 / degree AS share FROM edges JOIN (SELECT src AS node, COUNT(*) AS degree FROM edges GROUP BY src) ON node = src
    UNION ALL
    SELECT node, node, 0e0 FROM nodes -- keeps the nodes without incoming edges
  ),
  ranks (iteration, node, score) AS (
    SELECT 0, node, 1e0 FROM nodes
    UNION ALL
    SELECT iteration + 1, dst, 0.15 + 0.85 * SUM(score * share)
    FROM ranks JOIN links ON src = node WHERE iteration < 50 GROUP BY iteration, dst
  ),
  scores AS (SELECT node, score FROM ranks WHERE iteration = 50)
-- Normalizing is equivalent to distributing the scores of nodes without outgoing edges evenly.
SELECT node, score / total FROM scores CROSS JOIN (SELECT SUM(score) AS total FROM scores);

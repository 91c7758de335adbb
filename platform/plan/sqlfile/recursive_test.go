package sqlfile_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const inBatchMode = "SET 'execution.runtime-mode' = 'batch'; SET 'parallelism.default' = '3';\n"

// The expected rows were calculated by hand.
func TestRecursiveQueries(t *testing.T) {
	const edges = "WITH RECURSIVE e (a, b) AS (VALUES (1, 2), (2, 3), (3, 1), (3, 4), (7, 8)), "
	for sql, want := range map[string]string{
		"r (n) AS (SELECT 1 UNION SELECT b FROM r JOIN e ON a = n) SELECT n FROM r":                                         "1|2|3|4",
		"r (n) AS (SELECT 1 UNION SELECT b FROM e, r WHERE a = n) SELECT n FROM r WHERE n > 2":                              "3|4",
		"r (n) AS (SELECT 1 UNION SELECT b FROM e WHERE a IN (SELECT n FROM r)) SELECT n FROM r":                            "1|2|3|4",
		"r (n) AS (SELECT 7 UNION SELECT b FROM r LEFT JOIN e ON a = n) SELECT n FROM r":                                    "7|8|null",
		"r (n) AS (SELECT a FROM e WHERE a > 9 UNION ALL SELECT n FROM r) SELECT COUNT(*) FROM r":                           "0",
		"r (n) AS (SELECT 3 UNION SELECT a FROM e) SELECT n FROM r":                                                         "1|2|3|7",
		"r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 3) SELECT x.n FROM r AS x JOIN r AS y ON x.n = y.n + 1": "2|3",
		"r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 5000) SELECT COUNT(*), MAX(n) FROM r":                   "5000, 5000",
		// The recursive term runs once even if the first term is empty.
		"r (n) AS (SELECT a FROM e WHERE a > 9 UNION SELECT a FROM e WHERE a > 3) SELECT n FROM r":                       "7",
		"r (n) AS (SELECT 1 WHERE FALSE UNION SELECT d FROM (VALUES (5)) AS v (d) LEFT JOIN r ON d = n) SELECT n FROM r": "5",
		// Types widen.
		"r (n) AS (SELECT 1 UNION ALL SELECT n * 100000000000 FROM r WHERE n < 2) SELECT n FROM r":                                                                  "1|100000000000",
		"r (i, x) AS (SELECT 0, 1 UNION ALL SELECT i + 1, x + 0.25 FROM r WHERE i < 2) SELECT MAX(x) FROM r":                                                        `"1.50"`,
		"r (n, p) AS (SELECT 2, '2' UNION ALL SELECT b, p || '>' || CAST(b AS STRING) FROM r JOIN e ON a = n WHERE b <> 2) SELECT p FROM r":                         `"2"|"2>3"|"2>3>1"|"2>3>4"`,
		"r (n, p) AS (SELECT 1, ARRAY[1] UNION ALL SELECT b, ARRAY_APPEND(p, b) FROM r JOIN e ON a = n WHERE NOT ARRAY_CONTAINS(p, b)) SELECT p FROM r WHERE n = 4": "[1,2,3,4]",
		"r (i, x) AS (SELECT 0, 1 UNION ALL SELECT i + 1, CAST(1.5 AS DECIMAL(21, 20)) FROM r WHERE i < 1) SELECT MAX(x) FROM r":                                    `"1.5000000000000000"`,
		// An aggregate sees the rows of one iteration: the number of walks of length 3, by their end.
		"r (i, n, w) AS (SELECT DISTINCT 0, a, 1 FROM e UNION ALL SELECT i + 1, b, SUM(w) FROM r JOIN e ON a = n WHERE i < 3 GROUP BY i, b) SELECT n, w FROM r WHERE i = 3": "1, 1|2, 1|3, 1|4, 1",
		// USING KEY ends on a cycle, keeps the other columns of the best row, and prefers any value to NULL.
		"r (n, d, via) USING KEY (n, MIN(d)) AS (SELECT 2, 0, 0 UNION ALL SELECT b, d + 1, a FROM r JOIN e ON a = n) SELECT * FROM r":                          "1, 2, 3|2, 0, 0|3, 1, 2|4, 2, 3",
		"r (n, l) USING KEY (n, MAX(l)) AS (SELECT a, CAST(a AS STRING) FROM e UNION SELECT b, l FROM r JOIN e ON a = n) SELECT l, COUNT(*) FROM r GROUP BY l": `"3", 4|"7", 2`,
		"r (n, d) USING KEY (n, MIN(d)) AS (SELECT a, NULLIF(a, 1) FROM e UNION SELECT b, d FROM r JOIN e ON a = n) SELECT d FROM r WHERE n = 1":               "2",
		"r (n, d) USING KEY (n, MAX(d)) AS (SELECT a, NULLIF(a, 1) FROM e UNION SELECT b, d FROM r JOIN e ON a = n) SELECT d FROM r WHERE n = 1":               "3",
		"r (n, d) USING KEY (n, MIN(d)) AS (SELECT a, b FROM e WHERE a > 9 UNION SELECT n, d FROM r) SELECT COUNT(*) FROM r":                                   "0",
		// One recursive table reads another.
		"r (n) AS (SELECT 1 UNION SELECT b FROM r JOIN e ON a = n), s (m) AS (SELECT 0 UNION ALL SELECT n FROM s JOIN r ON n = m + 2) SELECT m FROM s": "0|2|4",
	} {
		t.Run(sql, func(t *testing.T) { requireRows(t, inBatchMode+edges+sql, strings.Split(want, "|")) })
	}
}

func TestRecursiveDistancesEqualBreadthFirstSearch(t *testing.T) {
	const nodes = 200
	random, successors := rand.New(rand.NewPCG(1, 2)), make([][]int, nodes)
	var edges []string
	for i := range 2 * nodes {
		from, to := i%nodes, random.IntN(nodes)
		successors[from], edges = append(successors[from], to), append(edges, fmt.Sprintf("(%d, %d)", from, to))
	}
	var want []string
	distances := map[int]int{0: 0}
	for queue := []int{0}; len(queue) > 0; queue = queue[1:] {
		want = append(want, fmt.Sprintf("%d, %d", queue[0], distances[queue[0]]))
		for _, next := range successors[queue[0]] {
			if _, known := distances[next]; !known {
				distances[next], queue = distances[queue[0]]+1, append(queue, next)
			}
		}
	}
	slices.Sort(want)
	graph := inBatchMode + "WITH RECURSIVE e (a, b) AS (VALUES " + strings.Join(edges, ", ") + "), "
	requireRows(t, graph+"r (n, d) USING KEY (n, MIN(d)) AS (SELECT 0, 0 UNION SELECT b, d + 1 FROM r JOIN e ON a = n) SELECT * FROM r", want)
	requireRows(t, graph+`r (n, d) AS (SELECT 0, 0 UNION SELECT b, d + 1 FROM r JOIN e ON a = n WHERE d < 50)
		SELECT n, MIN(d) FROM r GROUP BY n`, want)
}

// The graph has two components: the path 1 - 3 - 2, and the edge 4 - 5. The scores were calculated by hand.
func TestRecursiveGraphAlgorithms(t *testing.T) {
	const edges = "WITH RECURSIVE edges (src, dst) AS (VALUES (1, 3), (3, 1), (2, 3), (3, 2), (4, 5), (5, 4)), "
	requireRows(t, inBatchMode+edges+`labels (node, label) AS (
			SELECT DISTINCT src, src FROM edges UNION
			SELECT dst, MIN(label) FROM labels JOIN edges ON src = node WHERE label < dst GROUP BY dst)
		SELECT node, MIN(label) FROM labels GROUP BY node`, []string{"1, 1", "2, 1", "3, 1", "4, 4", "5, 4"})
	requireRows(t, inBatchMode+edges+`links AS (SELECT src, dst, COUNT(*) OVER (PARTITION BY src) AS degree FROM edges),
		ranks (iteration, node, score) AS (
			SELECT DISTINCT 0, src, 1e0 FROM edges UNION ALL
			SELECT iteration + 1, dst, 0.15 + 0.85 * SUM(score / degree)
			FROM ranks JOIN links ON src = node WHERE iteration < 2 GROUP BY iteration, dst)
		SELECT node, score FROM ranks WHERE iteration = 2`, []string{"1, 0.93625", "2, 0.93625", "3, 1.1275", "4, 1", "5, 1"})
}

func TestInvalidRecursiveQueries(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT n FROM r":                                     "only after the last UNION",
		"SELECT n FROM r UNION SELECT 1":                      "only after the last UNION",
		"SELECT 1 EXCEPT SELECT n FROM r":                     "only after the last UNION",
		"SELECT 1 UNION SELECT x.n FROM r AS x, r AS y":       "more than once",
		"SELECT 1 UNION SELECT n, n FROM r":                   "same number of columns",
		"SELECT 1 UNION SELECT n > 0 FROM r":                  "the recursive term returns BOOLEAN",
		"SELECT 1 UNION (SELECT n FROM r ORDER BY n LIMIT 1)": "cannot apply ORDER BY, LIMIT",
		"SELECT ARRAY[1] UNION SELECT n FROM r":               "UNION cannot remove duplicates from the recursive query",
	} {
		if _, err := run(t, inBatchMode+"WITH RECURSIVE r (n) AS ("+query+") SELECT n FROM r"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", query, err, want)
		}
	}
}

func TestInvalidRecursionKeys(t *testing.T) {
	const recursion = " AS (SELECT 1, 2, ARRAY[3] UNION ALL SELECT * FROM r)"
	for table, want := range map[string]string{
		"(n)" + recursion:                 "followed by MIN or MAX",
		"(MIN(d))" + recursion:            "requires key columns",
		"(n, MIN(x))" + recursion:         "no column x",
		"(n, MIN(n))" + recursion:         "more than once",
		"(a, MIN(d))" + recursion:         "invalid column in USING KEY",
		"(n, MIN(a))" + recursion:         "invalid column in USING KEY",
		"(n, MIN(d)) AS (SELECT 1, 2, 3)": "references itself",
	} {
		if _, err := run(t, inBatchMode+"WITH RECURSIVE r (n, d, a) USING KEY "+table+" SELECT n FROM r"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", table, err, want)
		}
	}
}

func TestARowErrorFailsARecursion(t *testing.T) {
	requireOutcomes(t, "", map[string]string{
		"WITH RECURSIVE r (n) AS (VALUES (3) UNION ALL SELECT n - n / n FROM r) SELECT n FROM r": "!recursive query: division by zero",
	}, "batch")
}

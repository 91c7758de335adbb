package local

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// The planner copies the input of these queries. The model must still receive one request for each of the three rows.
func TestAModelIsCalledOncePerRow(t *testing.T) {
	t.Setenv("WEIR_SECRET_MODEL_KEY", "sk-0123456789")
	const rows = `{"id":1,"text":"a","at":"2026-01-01 00:00:01"}
{"id":2,"text":"b","at":"2026-01-01 00:00:02"}
{"id":3,"text":"c","at":"2026-01-01 00:00:03"}
`
	const predictions = "(SELECT id, content FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text)))"
	for _, query := range []string{
		"SELECT id, (SELECT COUNT(*) FROM reviews WHERE text <> p.content) AS n FROM @ AS p",
		"SELECT p.id, y FROM @ AS p, LATERAL (SELECT id AS y FROM reviews WHERE text > p.content ORDER BY id LIMIT 1)",
		"SELECT id FROM @ AS p WHERE id = 7 OR EXISTS (SELECT 1 FROM reviews WHERE text > p.content)",
		"SELECT id, content, COUNT(*) AS n FROM @ GROUP BY CUBE (id, content)",
		"SELECT id FROM reviews WHERE text NOT IN (SELECT content FROM @)",
		"SELECT id, text IN (SELECT content FROM @) AS found FROM reviews",
		"SELECT id, content NOT IN (SELECT text FROM reviews) AS found FROM @",
		"SELECT COUNT(DISTINCT content) AS n, SUM(DISTINCT id) AS s FROM @",
		"SELECT p.content, r.id FROM @ AS p FULL JOIN reviews AS r ON p.content < r.text",
		"WITH p AS @ SELECT a.id FROM p AS a JOIN p AS b ON a.content = b.content WHERE b.id > 1",
		"CREATE VIEW p AS @; SELECT content FROM p EXCEPT ALL SELECT content FROM p WHERE id = 1",
		"CREATE TABLE a (content STRING) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');" +
			"CREATE TABLE b (id INT, content STRING) WITH ('connector' = 'topic', 'topic' = 'b', 'format' = 'json');" +
			"CREATE VIEW p AS @; INSERT INTO a SELECT content FROM p; INSERT INTO b SELECT * FROM p WHERE id > 1",
	} {
		for _, mode := range []string{"batch", "streaming"} {
			model := &modelServer{}
			server := httptest.NewServer(model)
			script := "SET 'execution.runtime-mode' = '" + mode + "';" + modelScript(server.URL, strings.ReplaceAll(query, "@", predictions))
			_, err := run(t, script, map[string]string{"reviews": rows})
			server.Close()
			if err != nil || len(model.requests) != 3 {
				t.Errorf("%s, %s: %d requests, %v", mode, query, len(model.requests), err)
			}
		}
	}
}

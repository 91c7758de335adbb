package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/testseed"
)

var bootstrapKeys = flag.Int("bootstrap-keys", 3000, "number of keys in TestBootstrappedAggregatesEqualTheirHistory")

// savepointID runs a command that creates a savepoint.
func (w *world) savepointID(t *testing.T, args ...string) string {
	t.Helper()
	var created struct{ ID string }
	if err := json.Unmarshal([]byte(w.mustWeir(t, "", slices.Concat([]string{"savepoint"}, args, []string{"-o", "json"})...)), &created); err != nil {
		t.Fatal(err)
	}
	return created.ID
}

func (w *world) readTopic(t *testing.T, topic string) string {
	t.Helper()
	return w.mustWeir(t, "", "topic", "read", topic, "--from", "start", "--until-end")
}

// awaitRows waits until a topic contains all the given JSON objects.
func (w *world) awaitRows(t *testing.T, topic string, rows ...string) {
	t.Helper()
	for ctx := within(t, patience); ; {
		got := w.readTopic(t, topic)
		if !slices.ContainsFunc(rows, func(row string) bool { return !strings.Contains(got, row) }) {
			return
		}
		if !backoff.Sleep(ctx, 200*time.Millisecond) {
			t.Fatalf("topic %s contains\n%s\nwant %q", topic, got, rows)
		}
	}
}

func TestStateToolsExample(t *testing.T) {
	w, archive := alone(t), t.TempDir()
	example := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../../examples/18-state-tools", name+".sql"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(string(text), "archive/", archive+"/")
	}
	totals := "SET 'pipeline.name' = 'totals';" + example("totals")
	w.topic(t, "orders", 2)
	w.topic(t, "totals", 2)
	w.mustWeir(t, "SET 'pipeline.name' = 'archive';"+example("archive"), "pipeline", "apply", "-")
	w.state(t, "archive", "finished")
	w.mustWeir(t, totals, "pipeline", "apply", "-", "--stopped")
	empty := w.savepointID(t, "create", "totals")
	id := w.savepointID(t, "edit", empty, "--local", "--set", example("bootstrap"))
	id = w.savepointID(t, "edit", id, "--delete", "SELECT 'bob' AS customer")
	w.mustWeir(t, totals, "pipeline", "apply", "-", "--from-savepoint", id)
	w.mustWeir(t, "", "pipeline", "resume", "totals")
	const orders = `{"customer":"ann","amount":2}` + "\n" + `{"customer":"bob","amount":1}` + "\n"
	w.mustWeir(t, orders, "topic", "publish", "orders", "--file", "-")
	w.awaitRows(t, "totals", `{"customer":"ann","orders":3,"spent":42,"largest":30}`, `{"customer":"bob","orders":1,"spent":1,"largest":1}`)

	// A backfill would discard the edits, also after a revision in between.
	w.mustWeir(t, "", "pipeline", "rescale", "totals", "--parallelism", "2")
	withView := totals + "; CREATE MATERIALIZED VIEW overall AS SELECT COUNT(*) AS n FROM orders"
	w.refusedWeir(t, "savepoint edit", withView, "pipeline", "apply", "-")
	w.refusedWeir(t, "savepoint edit", withView, "pipeline", "apply", "-", "--backfill")

	// An edit of existing state keeps the other keys and the positions.
	w.mustWeir(t, "", "pipeline", "stop", "totals")
	const values = "SELECT * FROM (VALUES %s) AS v (customer, `count`, `sum`, `max`)"
	id = w.savepointID(t, "edit", w.savepointID(t, "create", "totals"), "--set", fmt.Sprintf(values, "('bob', 7, 100, CAST(NULL AS BIGINT))"))
	w.mustWeir(t, totals, "pipeline", "apply", "-", "--from-savepoint", id, "--allow-duplicates")
	w.mustWeir(t, "", "pipeline", "resume", "totals")
	w.mustWeir(t, orders, "topic", "publish", "orders", "--file", "-")
	w.awaitRows(t, "totals", `{"customer":"ann","orders":4,"spent":44,"largest":30}`, `{"customer":"bob","orders":8,"spent":101,"largest":1}`)

	for query, want := range map[string]string{
		fmt.Sprintf(values, "('ann', 1, 1, 1), ('ann', 2, 2, 2)"): `key "ann" more than once`,
		fmt.Sprintf(values, "('ann', 0, 1, 1)"):                   "delete the key instead",
		fmt.Sprintf(values, "('ann', 1, 1.5, 1)"):                 "1.5",
		"SELECT 'ann' AS customer, 1 AS total":                    "SUM(amount) AS `sum`",
		"SELECT 'ann' AS customer, 1 AS `count`, CAST(s AS INT) AS `sum`, 1 AS `max` FROM (VALUES ('x'), ('1')) AS v (s)": `cannot cast "x" to INT`,
		"SELECT X'61' AS customer, 1 AS `count`, 1 AS `sum`, 1 AS `max`":                                                  "must be converted with CAST",
		"SELECT 1 AS id": "does not return column customer",
	} {
		w.refusedWeir(t, want, "", "savepoint", "edit", empty, "--set", query)
		w.refusedWeir(t, want, "", "savepoint", "edit", empty, "--set", query, "--local")
	}
	for i, c := range []struct{ script, want string }{
		{strings.Replace(example("totals"), "SUM(", "AVG(", 1), "AVG(amount) cannot be derived"},
		{strings.SplitAfter(example("totals"), ";")[0] + "CREATE MATERIALIZED VIEW spent AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer", "would become inconsistent"},
	} {
		name := fmt.Sprint("rejected", i)
		w.mustWeir(t, "SET 'pipeline.name' = '"+name+"';"+c.script, "pipeline", "apply", "-", "--stopped")
		id := w.savepointID(t, "create", name)
		_, operators := w.weir(t, "", "savepoint", "edit", id, "--operator", "unknown", "--set", "SELECT 1")
		group := regexp.MustCompile(`group_\w+`).FindString(fmt.Sprint(operators))
		w.refusedWeir(t, c.want, "", "savepoint", "edit", id, "--operator", group, "--set", "SELECT 'ann' AS customer")
	}
}

func TestFunctionStateCanBeSetAndDeleted(t *testing.T) {
	w := alone(t)
	if err := w.client.PushModule(t.Context(), "count", built.guest); err != nil {
		t.Fatal(err)
	}
	w.topic(t, "saved-in", 2)
	w.topic(t, "saved-edited-out", 2)
	file := strings.ReplaceAll(fmt.Sprintf(savedPipeline, "edited", 2, "sums", "edited"), "format: columns", "format: json")
	w.mustWeir(t, file, "pipeline", "apply", "-", "--stopped")
	id := w.savepointID(t, "edit", w.savepointID(t, "create", "edited"), "--set", "SELECT * FROM (VALUES (1, 10, 100), (2, 20, 200)) AS v (`key`, `count`, `sum`)")
	id = w.savepointID(t, "edit", id, "--delete", "SELECT 2 AS `key`")
	w.refusedWeir(t, "the fields of state running are", "", "savepoint", "edit", id, "--set", "SELECT 1 AS `key`, 1 AS total")
	w.mustWeir(t, file, "pipeline", "apply", "-", "--from-savepoint", id)
	w.mustWeir(t, "", "pipeline", "resume", "edited")
	w.mustWeir(t, `{"key":1,"value":5,"pad":""}`+"\n"+`{"key":2,"value":5,"pad":""}`+"\n", "topic", "publish", "saved-in", "--file", "-")
	w.awaitRows(t, "saved-edited-out", `{"key":1,"count":11,"sum":105}`, `{"key":2,"count":1,"sum":5}`)
}

// Each key k has the rows k and k+keys in its history, and then receives the row k+2*keys. The pipeline writes only
// results that differ from the closed forms over all three rows, and the result of the last key. It filters out the
// retractions of the bootstrapped results.
func TestBootstrappedAggregatesEqualTheirHistory(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w, keys := alone(t), *bootstrapKeys
	numbers := func(from, count int) string {
		return fmt.Sprintf(`CREATE TEMPORARY TABLE numbers (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '0',
			'fields.n.kind' = 'sequence', 'fields.n.start' = '%d', 'fields.n.end' = '%d');`, from, from+count-1)
	}
	script := fmt.Sprintf(`SET 'pipeline.name' = 'bootstrapped'; SET 'parallelism.default' = '2'; %s
		CREATE TABLE results (k BIGINT PRIMARY KEY NOT ENFORCED, c BIGINT) WITH ('connector' = 'topic', 'topic' = 'results', 'format' = 'json');
		INSERT INTO results SELECT k, c FROM (
			SELECT k, COUNT(*) AS c, SUM(d) AS total, MIN(f) AS smallest
			FROM (SELECT MOD(n, %[2]d) AS k, CAST(n AS DECIMAL(12, 2)) AS d, CAST(n AS DOUBLE) AS f FROM numbers) GROUP BY k)
		WHERE c <> 2 AND (c <> 3 OR total <> 3 * k + 3 * %[2]d OR smallest <> k OR k = %[2]d - 1)`, numbers(2*keys, keys), keys)
	w.topic(t, "results", 1)
	w.mustWeir(t, script, "pipeline", "apply", "-", "--stopped")
	id := w.savepointID(t, "edit", w.savepointID(t, "create", "bootstrapped"), "--local", "--set",
		numbers(0, keys)+fmt.Sprintf("SELECT n AS k, 2 AS `count`, 2 * n + %d AS `sum`, n AS `min` FROM numbers", keys))
	w.mustWeir(t, script, "pipeline", "apply", "-", "--from-savepoint", id)
	w.mustWeir(t, "", "pipeline", "resume", "bootstrapped")
	w.state(t, "bootstrapped", "finished")
	if got, want := w.readTopic(t, "results"), fmt.Sprintf(`{"k":%d,"c":3}`+"\n", keys-1); got != want {
		t.Errorf("the pipeline wrote\n%.1000s\nwant only %s", got, want)
	}
}

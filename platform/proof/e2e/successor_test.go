package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
)

// A view whose query has changed is backfilled next to the old one. The server is killed right after the names are
// swapped. At any time, a query returns the whole old view or the whole new one, and the new one covers all records.
func TestAViewBackfillCutsOverThroughAKill(t *testing.T) {
	w := alone(t, "--nats-max-bytes", "1GiB")
	w.topic(t, "sales", 4)
	const file = "SET 'pipeline.name' = 'sales'; SET 'parallelism.default' = '2'; SET 'execution.checkpointing.interval' = '50 ms';\n" +
		"CREATE TABLE sales (city STRING, amount BIGINT) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');\n" +
		"CREATE MATERIALIZED VIEW revenue AS SELECT city, %s AS total FROM sales GROUP BY city;"
	sums, counts, published := map[string]int{}, map[string]int{}, 0
	publish := func() {
		var records []*weirv1.Record
		for range 1000 {
			city, amount := fmt.Sprint("city ", published%7), published%100
			published++
			sums[city] += amount
			counts[city]++
			records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"city":%q,"amount":%d}`, city, amount)})
		}
		w.publish(t, "sales", records)
	}
	rows := func(of map[string]int, sign int) (out []string) {
		for city, n := range of {
			out = append(out, fmt.Sprintf("[%q,%d]", city, sign*n))
		}
		slices.Sort(out)
		return out
	}
	until := func(want func() []string) {
		t.Helper()
		for deadline := time.Now().Add(patience); ; time.Sleep(pollEvery) {
			got := w.ask(t, "SELECT * FROM revenue")
			if slices.Equal(got, want()) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("revenue is %v, want %v", got, want())
			}
		}
	}
	w.apply(t, file, "SUM(amount)")
	for range 5 {
		publish()
	}
	until(func() []string { return rows(sums, 1) })

	w.restart(t, failpoint.EnvVar+"="+failpoint.NameTaken+":1:kill")
	until(func() []string { return rows(sums, 1) })
	r, err := w.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: Namespace, File: fmt.Sprintf(file, "-COUNT(*)"), Backfill: true}))
	if err != nil {
		t.Fatal(err)
	}
	if p := r.Msg.GetPipeline(); p.GetName() != "sales-next" || p.GetReplaces() != "sales" || !slices.Equal(r.Msg.GetDiff().GetStartsEmpty(), []string{"view revenue"}) {
		t.Errorf("what was made: %v", r.Msg)
	}
	select {
	case <-w.process.Ended():
	case <-time.After(patience):
		t.Fatal("the name did not change hands")
	}
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	// The new view must be complete immediately. The old view's numbers are positive.
	if got := w.ask(t, "SELECT * FROM revenue"); !slices.Equal(got, rows(counts, -1)) {
		t.Errorf("behind the change revenue is %v, want %v", got, rows(counts, -1))
	}
	publish()
	until(func() []string { return rows(counts, -1) })
	for deadline := time.Now().Add(patience); ; time.Sleep(pollEvery) {
		list, err := w.client.Pipelines.ListPipelines(t.Context(), connect.NewRequest(&weirv1.ListPipelinesRequest{Namespace: Namespace}))
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, p := range list.Msg.GetPipelines() {
			names = append(names, p.GetName())
		}
		if strings.Join(names, " ") == "sales" {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("there are still pipelines %v", names)
		}
	}
	// The running pipeline matches the same file.
	again, err := w.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: Namespace, File: fmt.Sprintf(file, "-COUNT(*)")}))
	if err != nil || !again.Msg.GetUnchanged() || again.Msg.GetPipeline().GetRevision() != 2 {
		t.Errorf("applied again: %v, %v", again, err)
	}
}

// A pipeline's output topic is backfilled, and the server is killed during the cutover. An existing reader receives one
// row per number, from the old or the new query. A new reader receives the whole result of the new query.
func TestReadersOfABackfilledTopicContinue(t *testing.T) {
	for _, place := range []string{failpoint.WayMade, failpoint.NameTaken} {
		t.Run(place, func(t *testing.T) { builtAnew(t, place) })
	}
}

func builtAnew(t *testing.T, place string) {
	w := alone(t, "--nats-max-bytes", "1GiB")
	for _, topic := range []string{"numbers", "signed", "copies"} {
		w.topic(t, topic, 3)
	}
	const settings = "SET 'parallelism.default' = '2'; SET 'execution.checkpointing.interval' = '50 ms';\n"
	const table = "CREATE TABLE %[1]s (n BIGINT, v BIGINT) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');\n"
	writes := "SET 'pipeline.name' = 'signs'; " + settings + "CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'numbers', 'format' = 'json');\n" +
		fmt.Sprintf(table, "signed") + "INSERT INTO signed SELECT n, %s FROM numbers;"
	reads := "SET 'pipeline.name' = 'reader'; " + settings + fmt.Sprintf(table, "signed") + fmt.Sprintf(table, "copies") + "INSERT INTO copies SELECT n, v FROM signed;"
	published := 0
	publish := func() {
		var records []*weirv1.Record
		for range 2000 {
			published++
			records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"n":%d}`, published)})
		}
		w.publish(t, "numbers", records)
	}
	// until polls the number of rows, of distinct numbers, and of rows from the new query, until done accepts them.
	until := func(topic string, done func(rows, numbers, anew int) bool) {
		t.Helper()
		for deadline := time.Now().Add(patience); ; time.Sleep(pollEvery) {
			got := w.ask(t, fmt.Sprintf(table, topic)+"SELECT COUNT(*), COUNT(DISTINCT n), SUM(CASE WHEN v < 0 THEN 1 ELSE 0 END) FROM "+topic)
			var rows, numbers, anew int
			if len(got) == 1 {
				_, _ = fmt.Sscanf(strings.NewReplacer("[", "", "]", "", ",", " ", "null", "0").Replace(got[0]), "%d %d %d", &rows, &numbers, &anew)
			}
			if rows > numbers || rows > published {
				t.Fatalf("topic %s has %d rows of %d numbers, published are %d", topic, rows, numbers, published)
			}
			if done(rows, numbers, anew) {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("topic %s stays at %d rows, %d of them new, of %d", topic, rows, anew, published)
			}
		}
	}
	w.apply(t, writes, "n")
	w.apply(t, "%s", reads)
	publish()
	until("copies", func(rows, _, anew int) bool { return rows == published && anew == 0 })

	w.restart(t, failpoint.EnvVar+"="+place+":1:kill")
	r, err := w.client.Pipelines.ApplyPipeline(t.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{Namespace: Namespace, File: fmt.Sprintf(writes, "-n"), Backfill: true, Cascade: true}))
	if err != nil {
		t.Fatal(err)
	}
	if p := r.Msg.GetPipeline(); p.GetReplaces() != "signs" {
		t.Fatalf("what was made: %v", r.Msg)
	}
	publish()
	select {
	case <-w.process.Ended():
	case <-time.After(patience):
		t.Fatal("the names are not exchanged")
	}
	if w.process, err = w.setup.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	publish()
	until("signed", func(rows, _, anew int) bool { return rows == published && anew == published })
	publish()
	until("signed", func(rows, _, anew int) bool { return rows == published && anew == published })
	until("copies", func(rows, _, anew int) bool { return rows == published && anew >= 2000 && anew < published })
}

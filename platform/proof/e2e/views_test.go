package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testseed"
)

// ask returns the sorted rows of a query.
func (w *world) ask(t *testing.T, sql string) []string {
	t.Helper()
	answer, err := weirv1connect.NewQueryServiceClient(http.DefaultClient, w.setup.URL()).Run(within(t, patience), connect.NewRequest(&weirv1.RunQueryRequest{Namespace: Namespace, Sql: sql}))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Close()
	var rows []string
	for answer.Receive() {
		rows = append(rows, answer.Msg().GetRows()...)
	}
	if err := answer.Err(); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	slices.Sort(rows)
	return rows
}

// The example's views match a model, although the server is killed while it works and the parallelism changes each
// time. The views are consistent with each other at every read.
func TestViewsAreCorrectThroughKillsAndRescaling(t *testing.T) {
	w := alone(t, "--nats-max-bytes", "1GiB")
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, "examples", "10-views", "sales.sql"))
	if err != nil {
		t.Fatal(err)
	}
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	w.topic(t, "sales", 4)
	count, cents := map[string]int{}, map[string]int{}
	var large []string
	all := 0
	for _, width := range []int{2, 3, 1} {
		w.apply(t, "SET 'pipeline.name' = 'sales'; SET 'parallelism.default' = '%d'; SET 'execution.checkpointing.interval' = '50 ms';\n%s", width, text)
		for range 10 {
			var records []*weirv1.Record
			for range 100 + r.IntN(900) {
				city, amount := fmt.Sprint("city ", r.IntN(60)), r.IntN(10000)
				count[city]++
				cents[city] += amount
				all++
				shown := fmt.Sprintf("%d.%02d", amount/100, amount%100)
				if amount >= 9000 {
					large = append(large, fmt.Sprintf("[%s,%q]", shown, city))
				}
				records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"city":%q,"amount":%s}`, city, shown)})
			}
			w.publish(t, "sales", records)
			if rows := w.ask(t, "SELECT a.n = b.n FROM (SELECT COALESCE(SUM(n), 0) AS n FROM revenue) a, overall b"); len(rows) > 0 && rows[0] != "[true]" {
				t.Errorf("the views are of different moments: %v", rows)
			}
		}
		w.process.Kill()
		if w.process, err = w.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for deadline := time.Now().Add(patience); fmt.Sprint(w.ask(t, "SELECT * FROM overall")) != fmt.Sprintf("[[%d]]", all); time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			t.Fatalf("%v of %d sales have come", w.ask(t, "SELECT * FROM overall"), all)
		}
	}
	var revenue []string
	for city, n := range count {
		revenue = append(revenue, fmt.Sprintf("[%q,%d.%02d,%d]", city, cents[city]/100, cents[city]%100, n))
	}
	slices.Sort(revenue)
	slices.Sort(large)
	if got := w.ask(t, "SELECT * FROM revenue"); !slices.Equal(got, revenue) {
		t.Errorf("revenue has\n%v, want\n%v", got, revenue)
	}
	if got := w.ask(t, "SELECT * FROM large"); !slices.Equal(got, large) {
		t.Errorf("%d sales are large, want %d", len(got), len(large))
	}
}

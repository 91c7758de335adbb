package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

	"github.com/weirstream/weir/platform/base/testseed"
)

// The last record of each key in the example's tables is correct, although the server is killed repeatedly and the
// parallelism changes each time.
func TestUpsertTopicsAreCorrectThroughKillsAndRescaling(t *testing.T) {
	w := alone(t)
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	w.topic(t, "clicks", 4)
	w.topic(t, "counts", 3)
	w.topic(t, "sizes", 2)
	tally := map[string]int{}
	for _, width := range []int{2, 3, 1, 4} {
		for _, name := range []string{"counts", "sizes"} {
			text, err := os.ReadFile(filepath.Join(root, "examples", "07-tables", name+".sql"))
			if err != nil {
				t.Fatal(err)
			}
			w.apply(t, "SET 'parallelism.default' = '%d'; SET 'execution.checkpointing.interval' = '50 ms';\n%s", width, text)
		}
		for range 10 {
			var records []*weirv1.Record
			for range 100 + r.IntN(900) {
				city := fmt.Sprint("city ", r.IntN(60))
				tally[city]++
				records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"city":%q,"amount":1}`, city)})
			}
			w.publish(t, "clicks", records)
		}
		w.process.Kill()
		if w.process, err = w.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	counts, sizes, many := map[string]string{}, map[string]string{}, map[int]int{}
	for city, n := range tally {
		counts[city] = fmt.Sprintf(`{"city":%q,"n":%d}`, city, n)
		many[n]++
	}
	for n, cities := range many {
		sizes[fmt.Sprint(n)] = fmt.Sprintf(`{"n":%d,"cities":%d}`, n, cities)
	}
	w.table(t, "counts", counts)
	w.table(t, "sizes", sizes)
}

// table waits until the last record of each key in a topic is the expected one.
func (w *world) table(t *testing.T, topic string, want map[string]string) {
	t.Helper()
	stream, err := w.client.Topics.Read(within(t, patience), connect.NewRequest(&weirv1.ReadRequest{Namespace: Namespace, Topic: topic, From: &weirv1.ReadRequest_Start{Start: true}}))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	got := map[string]string{}
	for !maps.Equal(got, want) {
		if !stream.Receive() {
			t.Fatalf("%v: %s has\n%v, want\n%v", stream.Err(), topic, got, want)
		}
		for _, r := range stream.Msg().Records {
			if got[string(r.Key)] = string(r.Value); r.Value == nil {
				delete(got, string(r.Key))
			}
		}
	}
}

package rpc_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

	"github.com/weirstream/weir/platform/base/testseed"
)

// gather follows a search from page to page, back to the start of the topic.
func (w *world) gather(t *testing.T, q *weirv1.SearchRequest) (values []string, calls int) {
	t.Helper()
	for {
		a := call(t, w.topic.Search, q)
		for _, r := range a.GetRecords() {
			values = append(values, string(r.GetValue()))
		}
		if calls++; a.GetBefore() == 0 {
			return values, calls
		}
		q.Before, q.BeforeRow = a.GetBefore(), a.GetBeforeRow()
	}
}

func TestASearchScansEveryRecordOnceInReverse(t *testing.T) {
	w := newWorld(t)
	w.createTopic(t, "events", 3)
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	const records = 2000
	for n := 0; n < records; {
		portion := []*weirv1.Record{} // these become frames of several rows
		for range min(1+r.IntN(40), records-n) {
			portion = append(portion, &weirv1.Record{Key: fmt.Appendf(nil, "k%d", n%5), Value: fmt.Appendf(nil, "Value %d.", n), Headers: map[string][]byte{"Seventh": fmt.Appendf(nil, "%t", n%7 == 0)}})
			n++
		}
		call(t, w.topic.Publish, &weirv1.PublishRequest{Topic: "events", Records: portion})
	}
	for _, limit := range []uint32{7, 50, 500} {
		seen := map[string]int{}
		values, calls := w.gather(t, &weirv1.SearchRequest{Topic: "events", Limit: limit})
		for _, v := range values {
			seen[v]++
		}
		if len(values) != records || len(seen) != records || calls < records/int(limit) {
			t.Fatalf("with %d at a time: %d records, %d of them different, in %d calls", limit, len(values), len(seen), calls)
		}
		if !strings.Contains(strings.Join(values[:120], " "), fmt.Sprintf("Value %d.", records-1)) {
			t.Errorf("the newest records are not among the first: %q", values[:120])
		}
	}
	for name, c := range map[string]struct {
		q    *weirv1.SearchRequest
		want int
	}{
		"by key":             {&weirv1.SearchRequest{Key: []byte("k3")}, records / 5},
		"by text, any case":  {&weirv1.SearchRequest{Contains: "vALUE 1234."}, 1},
		"by a header":        {&weirv1.SearchRequest{Contains: "true"}, 286},
		"what is not there":  {&weirv1.SearchRequest{Contains: "nothing"}, 0},
		"before the records": {&weirv1.SearchRequest{BeforeTime: timestamppb.New(time.Now().Add(-time.Hour))}, 0},
	} {
		c.q.Topic = "events"
		if values, _ := w.gather(t, c.q); len(values) != c.want {
			t.Errorf("%s: %d records, want %d", name, len(values), c.want)
		}
	}
	parts := 0
	for p := range uint32(3) {
		values, _ := w.gather(t, &weirv1.SearchRequest{Topic: "events", Partitions: []uint32{p}})
		parts += len(values)
	}
	if parts != records {
		t.Errorf("the partitions have %d records, want %d", parts, records)
	}
	refused(t, connect.CodeInvalidArgument, w.topic.Search, &weirv1.SearchRequest{Topic: "events", Limit: 501})
	refused(t, connect.CodeInvalidArgument, w.topic.Search, &weirv1.SearchRequest{Topic: "events", Partitions: []uint32{3}})
}

func TestASearchOfAnEmptyTopicEnds(t *testing.T) {
	w := newWorld(t)
	w.createTopic(t, "events", 3)
	if a := call(t, w.topic.Search, &weirv1.SearchRequest{Topic: "events"}); len(a.GetRecords()) != 0 || a.GetBefore() != 0 {
		t.Errorf("%v", a)
	}
}

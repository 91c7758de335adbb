package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The process is killed when the server has processed a request, and has not responded yet.
func TestAServerThatDeduplicatesAppliesEachRowOnceAcrossAKill(t *testing.T) {
	w := alone(t)
	var mu sync.Mutex
	bodies := map[string]string{} // by key
	hanging := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		key := r.Header.Get("Idempotency-Key")
		hangs := len(bodies) == 1 && bodies[key] == ""
		bodies[key] = string(body)
		mu.Unlock()
		if hangs {
			close(hanging)
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	w.topic(t, "orders", 1)
	w.apply(t, `
pipeline: chaos
sources:
  orders: {topic: orders, columns: "n:int64"}
sinks:
  shop: {connector: http, input: orders, options: {url: %q, batch_rows: 2}}
`, server.URL)
	var records []*weirv1.Record
	for _, n := range []int{1, 1, 1, 1, 1, 1, 2} {
		records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"n":%d}`, n)})
	}
	w.publish(t, "orders", records)
	<-hanging
	w.restartAt(t, Death{})
	applied := func(row string) (n int) {
		mu.Lock()
		defer mu.Unlock()
		for _, body := range bodies {
			n += strings.Count(body, row)
		}
		return n
	}
	w.waitFor(t, "chaos", "to send the last row", func(*weirv1.PipelineStatus) bool { return applied(`{"n":2}`) > 0 })
	if n := applied(`{"n":1}`); n != 6 {
		t.Errorf("the server has applied %d equal rows, want 6", n)
	}
}

package metrics

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestConcurrentScrapesShareACollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var collections atomic.Uint64
		handler := Handler(func() Snapshot {
			time.Sleep(time.Second)
			return Snapshot{Images: Images{Taken: collections.Add(1)}}
		})
		expect := func(line string) {
			w := httptest.NewRecorder()
			if handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)); !strings.Contains(w.Body.String(), line) {
				t.Errorf("the response lacks %q", line)
			}
		}
		var scrapes sync.WaitGroup
		for range 4 {
			scrapes.Go(func() { expect("weir_guest_images_taken_total 1\n") })
		}
		scrapes.Wait()
		expect("weir_guest_images_taken_total 2\n")
	})
}

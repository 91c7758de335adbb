package http

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestBlocksWithoutDataDoNotHoldBackEarlierEvents(t *testing.T) {
	for _, after := range []string{": keep-alive\n\n", "retry: 1000\n\n", "event: ping\nid: 9\n\n", "\n\n", "database: x\n\n", ": a\n\ndata: {\"n\":\n"} {
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, "data: {\"n\":1}\n\n: between\n\ndata: {\"n\":2}\n\n", after)
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}))
		s, err := sourceOf(t, `"url":"`+url+`"`)
		if err != nil {
			t.Fatal(err)
		}
		f := databasetest.Follow(t, s, nil)
		databasetest.Same(t, f.Take(2), []string{`+{"n":1,"s":null}`, `+{"n":2,"s":null}`})
		_ = f.Close()
	}
}

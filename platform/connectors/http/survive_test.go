package http

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// shop is a server that sends events and accepts rows.
type shop struct {
	taker
	more   *sync.Cond
	events int
}

func (s *shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		s.taker.ServeHTTP(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	at := 0
	_, _ = fmt.Sscan(r.Header.Get("Last-Event-ID"), &at)
	defer context.AfterFunc(r.Context(), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.more.Broadcast()
	})()
	s.mu.Lock()
	defer s.mu.Unlock()
	for r.Context().Err() == nil {
		for ; at < s.events; at++ {
			fmt.Fprintf(w, "id: %d\ndata: {\"n\":%d}\n\n", at+1, at)
		}
		w.(http.Flusher).Flush()
		s.more.Wait()
	}
}

func TestForwardingEventsAsRequestsSurvivesKillsAndOutages(t *testing.T) {
	s := &shop{}
	s.more = sync.NewCond(&s.mu)
	url := serve(t, s)
	connectortest.Survive(t, connectortest.Way{
		Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
			source, err := messagetest.Source(t, &sourceSpec, dial, `"url":"`+url+`"`)
			if err != nil {
				t.Fatal(err)
			}
			return source
		},
		Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
			if dial == nil {
				dial = new(net.Dialer).DialContext
			}
			v, err := spec.Read(json.RawMessage(`{"url":"` + url + `","body":"lines"}`))
			if err != nil {
				t.Fatal(err)
			}
			sink, err := open(t.Context(), connector.Env{Dial: dial}, v, databasetest.Schema, connector.SinkPlan{Guarantee: connector.AtLeastOnce})
			if err != nil {
				t.Fatal(err)
			}
			return sink
		},
		Put: func(_ *testing.T, n int) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.events += n
			s.more.Broadcast()
		},
		Visible: func(*testing.T) (rows []string) {
			for _, r := range s.took() {
				rows = append(rows, strings.Fields(strings.TrimPrefix(r, "POST "))...)
			}
			return rows
		},
	})
}

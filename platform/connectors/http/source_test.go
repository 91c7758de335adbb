package http

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func sourceOf(t *testing.T, options string) (connector.Source, error) {
	t.Helper()
	return messagetest.Source(t, &sourceSpec, nil, options)
}

// If a server closes the connection, the source requests the events after the last one.
func TestEventsAreReadOnce(t *testing.T) {
	const events = 7
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := 0
		if id := r.Header.Get("Last-Event-ID"); id != "" {
			_, _ = fmt.Sscan(id, &from)
		}
		if r.Header.Get("Accept") != "text/event-stream" || r.Header.Get("Authorization") != "Bearer abc" || from == events {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		for i := from + 1; i <= min(from+3, events); i++ {
			fmt.Fprintf(w, ": a comment\r\nevent: order\nid: %d\ndata: {\"n\":%d,\ndata: \"s\":\"%s\"}\n\n", i, i, strings.Repeat("x", i))
		}
	}))
	s, err := sourceOf(t, `"url":"`+url+`","token":"abc"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, s, nil)
	var want []string
	for i := 1; i <= events; i++ {
		want = append(want, fmt.Sprintf(`+{"n":%d,"s":"%s"}`, i, strings.Repeat("x", i)))
	}
	got := f.Take(events)
	databasetest.Same(t, got, want)
}

func TestAURLIsPolledRepeatedly(t *testing.T) {
	var asked atomic.Int32
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := asked.Add(1)
		switch {
		case r.URL.Path == "/after":
			from := 0
			_, _ = fmt.Sscan(r.URL.Query().Get("id"), &from)
			fmt.Fprintf(w, `{"data":{"rows":[{"n":%d,"s":"a"},{"n":%d}]}}`, from+1, from+2)
		case n == 3:
			w.WriteHeader(http.StatusServiceUnavailable)
		default: // the same twice
			fmt.Fprintf(w, ` {"n": %d} `, n/2)
		}
	}))
	s, err := sourceOf(t, `"url":"`+url+`/after?id={after}","poll_interval":"100ms","cursor_field":"n","items":"data.rows"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, s, nil)
	databasetest.Same(t, f.Take(4), []string{`+{"n":1,"s":"a"}`, `+{"n":2,"s":null}`, `+{"n":3,"s":"a"}`, `+{"n":4,"s":null}`})
	databasetest.Same(t, databasetest.Follow(t, s, f.Position()).Take(1)[:1], []string{`+{"n":5,"s":"a"}`})
	asked.Store(0)
	if s, err = sourceOf(t, `"url":"`+url+`","poll_interval":"100ms"`); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, databasetest.Follow(t, s, nil).Take(3), []string{`+{"n":0,"s":null}`, `+{"n":1,"s":null}`, `+{"n":2,"s":null}`})
}

func TestSourceErrorsAreReported(t *testing.T) {
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/no" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		fmt.Fprint(w, `[{"n":1}]`)
	}))
	for _, c := range []struct{ options, want string }{
		{`"url":"example.com"`, "expected an HTTP or HTTPS URL"},
		{`"url":"` + url + `","poll_interval":"1ms"`, "must be at least 100ms"},
		{`"url":"` + url + `/no"`, "responded with 404"},
		{`"url":"` + url + `"`, "set an interval"},
		{`"url":"` + url + `?from={after}","poll_interval":"1s"`, "set cursor_field"},
	} {
		s, err := sourceOf(t, c.options)
		if err == nil {
			_, err = s.Open(context.Background(), connector.Split{ID: "messages"}, nil)
			if !errors.Is(err, connector.ErrPermanent) {
				t.Errorf("%s: %v is tried again", c.options, err)
			}
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
}

// Restarting servers, and proxies in front of them, close connections without a response.
func TestAClosedConnectionIsNotTheEndOfInput(t *testing.T) {
	var asked atomic.Int32
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if n := asked.Add(1); n != 3 {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, `{"n":1}`)
	}))
	s, err := sourceOf(t, `"url":"`+url+`","poll_interval":"100ms"`)
	if err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, databasetest.Follow(t, s, nil).Take(1), []string{`+{"n":1,"s":null}`})

	// A connection test reports the error immediately.
	if _, err = s.Open(connector.For(t.Context(), connector.Caller{Once: true}), connector.Split{ID: "messages"}, nil); err == nil || connector.AtEnd(err) || !strings.Contains(err.Error(), "EOF") {
		t.Errorf("%v", err)
	}
}

func TestAConnectionTestReportsAnInvalidResponse(t *testing.T) {
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/list" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, `{"data":{"items":[]}}`)
	}))
	for options, want := range map[string]string{
		`"url":"` + url + `/list","poll_interval":"1h","items":"data.items"`: "",
		`"url":"` + url + `/list","poll_interval":"1h","items":"data.itms"`:  "no field itms",
		`"url":"` + url + `/lst","poll_interval":"1h"`:                       "responded with 404",
		`"url":"` + url + `/list"`:                                           "instead of text/event-stream; to poll",
		`"url":"` + url + `/list?from={after}"`:                              "set a polling interval (poll_interval: 10s)",
	} {
		s, err := sourceOf(t, options)
		if err == nil {
			var r connector.Reader
			if r, err = s.Open(connector.For(t.Context(), connector.Caller{Once: true}), connector.Split{ID: "messages"}, nil); err == nil {
				err = r.Close()
			}
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
}

func TestEventStreamsWithOtherLineEndings(t *testing.T) {
	for _, end := range []string{"\n", "\r", "\r\n"} {
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			for _, c := range []byte(strings.ReplaceAll("\ufeffdata: {\"n\":\ndata: 1}\n\ndata: {\"n\":2}\n\n", "\n", end)) {
				_, _ = w.Write([]byte{c})
				w.(http.Flusher).Flush()
			}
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

func TestPollingSkipsTheRowsOfThePreviousResponse(t *testing.T) {
	responses := []struct{ cursor, body string }{
		{"", `[{"n":1,"s":"a"},{"n":2,"s":"b"}]`},
		{"b", `[{"n":2,"s":"b"}]`},
		{"b", `[]`},
		{"b", `[{"n":3,"s":"b"},{"n":2,"s":"b"},{"n":4,"s":null}]`},
		{"b", `[{"n":2,"s":"b"},{"n":3,"s":"b"},{"n":4,"s":null},{"n":5,"s":"c"}]`},
	}
	var requests atomic.Int32
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n := int(requests.Add(1)); n <= len(responses) {
			if got := r.URL.Query().Get("since"); got != responses[n-1].cursor {
				t.Errorf("request %d has the cursor %q, want %q", n, got, responses[n-1].cursor)
			}
			fmt.Fprint(w, responses[n-1].body)
		}
	}))
	s, err := sourceOf(t, `"url":"`+url+`?since={after}","poll_interval":"100ms","cursor_field":"s"`)
	if err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, databasetest.Follow(t, s, nil).Take(5), []string{`+{"n":1,"s":"a"}`, `+{"n":2,"s":"b"}`, `+{"n":3,"s":"b"}`, `+{"n":4,"s":null}`, `+{"n":5,"s":"c"}`})
}

func TestPollingRepeatsNoRowAfterARestartOrAnError(t *testing.T) {
	const count = 5000 // more than one batch
	for _, query := range []string{"?since={after}", ""} {
		var requests atomic.Int32
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			switch request := requests.Add(1); {
			case request == 3:
				w.WriteHeader(http.StatusServiceUnavailable)
			case request == 4: // an empty response
			case request > 5:
				fmt.Fprintf(w, `[{"n":%d,"s":"a"}]`, count)
			default:
				rows := make([]string, count)
				for n := range rows {
					rows[n] = fmt.Sprintf(`{"n":%d,"s":"a"}`, n)
				}
				fmt.Fprint(w, "["+strings.Join(rows, ",")+"]")
			}
		}))
		s, err := sourceOf(t, `"url":"`+url+query+`","poll_interval":"100ms","cursor_field":"s"`)
		if err != nil {
			t.Fatal(err)
		}
		f := databasetest.Follow(t, s, nil)
		rows := f.Take(1)
		_ = f.Close()
		for n, row := range append(rows, databasetest.Follow(t, s, f.Last.After).Take(count+1-len(rows))...) {
			if row != fmt.Sprintf(`+{"n":%d,"s":"a"}`, n) {
				t.Fatalf("query %q: row %d is %s", query, n, row)
			}
		}
	}
}

func TestPollingWithoutACursorEmitsTheDifference(t *testing.T) {
	responses := []string{`[{"n":1},{"n":2}]`, `[{"n":1},{"n":2},{"n":3}]`, `{"n":9}`, `{"n":9}`, `[{"n":3},{"n":2},{"n":3}]`, `[]`, `[{"n":2}]`}
	var requests atomic.Int32
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, responses[min(int(requests.Add(1)), len(responses))-1])
	}))
	s, err := sourceOf(t, `"url":"`+url+`","poll_interval":"100ms"`)
	if err != nil {
		t.Fatal(err)
	}
	var at connector.Position
	for _, numbers := range []string{"12", "3", "9", "3", "2"} {
		var want []string
		for _, n := range numbers {
			want = append(want, fmt.Sprintf(`+{"n":%c,"s":null}`, n))
		}
		f := databasetest.Follow(t, s, at)
		databasetest.Same(t, f.Take(len(want)), want)
		at = f.Position()
	}
}

package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint/pipenet"
	"github.com/weirstream/weir/platform/base/httpclient"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

var rowSchema = schema.MustParse("n:int64,s:utf8")

// taker is a server that records what it accepts.
type taker struct {
	mu       sync.Mutex
	answer   func(r *http.Request, body string) int // 0 means 204
	requests []string
	keys     []string
}

func (s *taker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = append(s.keys, r.Header.Get("Idempotency-Key"))
	if s.answer != nil {
		if status := s.answer(r, string(body)); status != 0 {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, "no\nthanks")
			return
		}
	}
	s.requests = append(s.requests, r.Method+" "+string(body))
	w.WriteHeader(http.StatusNoContent)
}

func (s *taker) took() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

func writerOf(t *testing.T, dial func(context.Context, string, string) (net.Conn, error), options string) (connector.Writer, error) {
	t.Helper()
	v, err := spec.Read(json.RawMessage(options))
	if err != nil {
		t.Fatal(err)
	}
	s, err := open(t.Context(), connector.Env{Dial: dial}, v, rowSchema, connector.SinkPlan{Guarantee: connector.AtLeastOnce})
	if err != nil {
		return nil, err
	}
	w, err := s.Open(t.Context(), connector.WriterID{})
	t.Cleanup(func() {
		if err := errors.Join(w.Close(), s.Close()); err != nil {
			t.Error(err)
		}
	})
	return w, err
}

func serve(t *testing.T, s http.Handler) string {
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	return server.URL
}

// rows returns a batch of numbers that start at first.
func rows(first, n int) *batch.Batch {
	b := batch.NewBuilder(rowSchema)
	for i := range n {
		b.Column(0).AppendInt64(int64(first + i))
		b.Column(1).AppendString("x")
		b.EndRead(0, uint64(first+i), 0)
	}
	return b.Finish("in", 0)
}

func write(t *testing.T, w connector.Writer, first, n int) error {
	t.Helper()
	b := rows(first, n)
	defer b.Release()
	return w.Write(b)
}

func TestRowsAreBatchedIntoRequests(t *testing.T) {
	for _, c := range []struct {
		options string
		want    []string
	}{
		{``, []string{`POST [{"n":1,"s":"x"},{"n":2,"s":"x"},{"n":3,"s":"x"}]`}},
		{`,"body":"lines","method":"PUT"`, []string{"PUT {\"n\":1,\"s\":\"x\"}\n{\"n\":2,\"s\":\"x\"}\n{\"n\":3,\"s\":\"x\"}\n"}},
		{`,"body":"row"`, []string{`POST {"n":1,"s":"x"}`, `POST {"n":2,"s":"x"}`, `POST {"n":3,"s":"x"}`}},
		{`,"batch_rows":2`, []string{`POST [{"n":1,"s":"x"},{"n":2,"s":"x"}]`, `POST [{"n":3,"s":"x"}]`}},
		{`,"batch_size":"40b"`, []string{`POST [{"n":1,"s":"x"},{"n":2,"s":"x"}]`, `POST [{"n":3,"s":"x"}]`}},
		{`,"batch_size":1`, []string{`POST [{"n":1,"s":"x"}]`, `POST [{"n":2,"s":"x"}]`, `POST [{"n":3,"s":"x"}]`}},
	} {
		live := batch.Live()
		s := &taker{answer: func(r *http.Request, _ string) int {
			if r.Header.Get("Authorization") != "Bearer abc" || r.Header.Get("X-Team") != "blue" {
				return http.StatusUnauthorized
			}
			return 0
		}}
		w, err := writerOf(t, new(net.Dialer).DialContext, `{"url":"`+serve(t, s)+`","token":"abc","headers":{"x-team":"blue"}`+c.options+`}`)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(write(t, w, 1, 1), write(t, w, 2, 2), w.Flush(t.Context()), w.Flush(t.Context())); err != nil {
			t.Errorf("%s: %v", c.options, err)
		}
		if got := s.took(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.options, got, c.want)
		}
		if slices.Sort(s.keys); len(slices.Compact(s.keys)) != len(c.want) {
			t.Errorf("%s: keys %q", c.options, s.keys)
		}
		if err := w.Close(); err != nil || batch.Live() != live {
			t.Errorf("%s: %d live buffers, %v", c.options, batch.Live()-live, err)
		}
	}
}

func TestOnlyTheRowsThatAServerRejectsAreSkipped(t *testing.T) {
	s := &taker{answer: func(_ *http.Request, body string) int {
		if strings.Contains(body, `"n":13,`) || strings.Contains(body, `"n":77,`) {
			return http.StatusUnprocessableEntity
		}
		return 0
	}}
	w, err := writerOf(t, new(net.Dialer).DialContext, `{"url":"`+serve(t, s)+`/secret-path?key=secret"}`)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(write(t, w, 0, 50), write(t, w, 50, 50)); err != nil {
		t.Fatal(err)
	}
	var refused *connector.Refused
	if err := connector.WriterHooksOf(w).Push(t.Context()); !errors.As(err, &refused) || len(refused.Rows) != 2 {
		t.Fatalf("%v", err)
	}
	for i, want := range []int64{13, 77} {
		r := refused.Rows[i]
		if got := r.Of.Columns[0].IntAt(r.Row); got != want || r.Of.Origin.Sequences[r.Row] != uint64(want) {
			t.Errorf("row %d is refused, want %d", got, want)
		}
		if text := r.Why.Error(); !strings.HasSuffix(text, " responded with 422 no thanks") || strings.Contains(text, "secret") {
			t.Errorf("because %s", text)
		}
	}
	var taken []int
	for _, r := range s.took() {
		var rows []struct{ N int }
		if err := json.Unmarshal([]byte(strings.TrimPrefix(r, "POST ")), &rows); err != nil {
			t.Fatal(err)
		}
		for _, row := range rows {
			taken = append(taken, row.N)
		}
	}
	if len(taken) != 98 || !slices.IsSorted(taken) || slices.Contains(taken, 13) {
		t.Errorf("taken: %v", taken)
	}
}

// network serves in memory and in virtual time.
func network(t *testing.T, s http.Handler) *pipenet.Network {
	n := pipenet.New()
	server := &http.Server{Handler: s}
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(n) }()
	t.Cleanup(func() {
		_ = server.Close()
		<-done
	})
	return n
}

func TestAnUnavailableServerReceivesTheSameRequestAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		s := &taker{answer: func(*http.Request, string) int {
			switch away := time.Since(begin); {
			case away < 10*time.Second:
				return http.StatusServiceUnavailable
			case away < 20*time.Second:
				return http.StatusTooManyRequests
			}
			return 0
		}}
		w, err := writerOf(t, network(t, s).Dial, `{"url":"http://server/"}`)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(write(t, w, 1, 1), w.Flush(t.Context())); err != nil {
			t.Error(err)
		}
		if took := time.Since(begin); len(s.took()) != 1 || took > 26*time.Second {
			t.Errorf("%q after %s", s.took(), took)
		}
		if n := len(s.keys); n < 5 || n > 12 || len(slices.Compact(s.keys)) != 1 {
			t.Errorf("%d tries: %q", n, s.keys)
		}
	})
}

func TestAnUnresponsiveConnectionTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &taker{}
		n := network(t, s)
		w, err := writerOf(t, n.Dial, `{"url":"http://server/"}`)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(write(t, w, 1, 1), w.Flush(t.Context())); err != nil {
			t.Fatal(err)
		}
		n.Lose()
		begin := time.Now()
		if err := errors.Join(write(t, w, 2, 1), w.Flush(t.Context())); err != nil || len(s.took()) != 2 {
			t.Errorf("%v, %q", err, s.took())
		}
		if took := time.Since(begin); took < 10*time.Second || took > 11*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestALongOutageFailsTheAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		w, err := writerOf(t, func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route") }, `{"url":"https://server/secret","retry_timeout":"1m"}`)
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(write(t, w, 1, 1), w.Flush(t.Context()))
		if err == nil || errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "no route") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v", err)
		}
		if took := time.Since(begin); took < 50*time.Second || took > time.Minute {
			t.Errorf("it gave up after %s", took)
		}
	})
}

func TestAWrongAddressOrTokenFailsTheJob(t *testing.T) {
	for _, status := range []int{401, 403, 404, 301, 307} {
		elsewhere := &taker{}
		other := serve(t, elsewhere)
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", other)
			w.WriteHeader(status)
		}))
		w, err := writerOf(t, new(net.Dialer).DialContext, `{"url":"`+url+`"}`)
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(write(t, w, 1, 3), w.Flush(t.Context()))
		if !errors.Is(err, connector.ErrPermanent) || errors.As(err, new(*connector.Refused)) || !strings.Contains(err.Error(), fmt.Sprint(status)) {
			t.Errorf("%d: %v", status, err)
		}
		if len(elsewhere.keys) > 0 {
			t.Errorf("%d: the rows went to another server", status)
		}
	}
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	for options, want := range map[string]string{
		`{"url":"ftp://x/"}`:                          `"url": expected an HTTP or HTTPS URL`,
		`{"url":"http://"}`:                           `"url": expected an HTTP or HTTPS URL`,
		`{"url":"http://x/","batch_rows":0}`:          `"batch_rows": must be at least 1`,
		`{"url":"http://x/","batch_size":"1 GB"}`:     `"batch_size": must be between 1 byte and 64 MiB`,
		`{"url":"http://x/","timeout":"0s"}`:          `"timeout"`,
		`{"url":"http://x/%zz","body":"list"}`:        `"url": expected an HTTP or HTTPS URL`,
		`{"url":"http://user:pass@host:port/secret"}`: `"url": expected an HTTP or HTTPS URL`,
	} {
		if _, err := writerOf(t, nil, options); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
	v, err := spec.Read(json.RawMessage(`{"url":"https://${secret:default/host}/x"}`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := about(v, nil); err != nil {
		t.Errorf("a url with a secret: %v", err)
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add("120", []byte("no\r\nthanks"))
	f.Add("Fri, 02 Jan 2026 03:05:05 GMT", []byte{0xff, 'a', 0})
	f.Fuzz(func(t *testing.T, after string, text []byte) {
		if d := httpclient.RetryAfter(after); d < 0 {
			t.Errorf("%q is %s", after, d)
		}
		if said := (client{}).reason(strings.NewReader(string(text))); strings.ContainsAny(said, "\r\n") || len(said) > len(text) {
			t.Errorf("%q becomes %q", text, said)
		}
	})
}

func TestAConflictWithAnEarlierAttemptRejectsNoRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		statuses := []int{http.StatusGatewayTimeout, http.StatusConflict, http.StatusConflict, 0}
		s := &taker{}
		s.answer = func(*http.Request, string) int { return statuses[min(len(s.keys), len(statuses))-1] }
		w, err := writerOf(t, network(t, s).Dial, `{"url":"http://server/"}`)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(write(t, w, 1, 2), w.Flush(t.Context())); err != nil || len(s.took()) != 1 || len(slices.Compact(s.keys)) != 1 {
			t.Errorf("the server took %q with the keys %q: %v", s.took(), s.keys, err)
		}
	})
}

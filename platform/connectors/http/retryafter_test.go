package http

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/httpclient"
)

// throttle rejects every request, and records when it has arrived.
type throttle struct {
	retryAfter string
	times      []time.Time
}

func (s *throttle) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	s.times = append(s.times, time.Now())
	w.Header().Set("Retry-After", s.retryAfter)
	w.WriteHeader(http.StatusTooManyRequests)
}

func TestASinkWaitsOutItsRetryTimeoutIfTheServerRequestsMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, begin := &throttle{retryAfter: "120"}, time.Now()
		w, err := writerOf(t, network(t, s).Dial, `{"url":"http://server/","retry_timeout":"1m"}`)
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(write(t, w, 1, 1), w.Flush(t.Context()))
		if took := time.Since(begin); err == nil || len(s.times) != 1 || took != time.Minute {
			t.Errorf("%d requests in %s: %v", len(s.times), took, err)
		}
	})
}

func TestASourceWaitsAsLongAsTheServerRequests(t *testing.T) {
	for header, want := range map[string]time.Duration{"4": 4 * time.Second, "86400": maxRetryAfter, "": 0} {
		synctest.Test(t, func(t *testing.T) {
			s := &throttle{retryAfter: header}
			a := &asker{url: "http://server/", header: http.Header{}, timeout: time.Second, client: client{Client: httpclient.WithoutRedirects(httpclient.NewTransport(network(t, s).Dial, httpclient.Options{}))}}
			polls := func(ctx context.Context) error { return (&poller{asker: a}).poll(ctx) }
			subscribes := func(ctx context.Context) error { _, err := a.events(ctx, ""); return err }
			for _, request := range []func(context.Context) error{polls, subscribes, polls} {
				if request(t.Context()) == nil {
					t.Fatal("the request succeeded")
				}
			}
			if len(s.times) != 3 || s.times[1].Sub(s.times[0]) != want || s.times[2].Sub(s.times[1]) != want {
				t.Errorf("Retry-After %q: requests at %v, want intervals of %s", header, s.times, want)
			}
		})
	}
}

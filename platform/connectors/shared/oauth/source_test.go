package oauth

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// issuer is a token server without a network, so that tests can use virtual time.
type issuer struct {
	lifetime int // in seconds
	requests atomic.Int32
	status   func(r *http.Request) int // 0 issues a token
}

func (i *issuer) RoundTrip(r *http.Request) (*http.Response, error) {
	w, n := httptest.NewRecorder(), i.requests.Add(1)
	w.Header().Set("Content-Type", "application/json")
	if i.status != nil {
		if status := i.status(r); status != 0 {
			w.WriteHeader(status)
			return w.Result(), r.Context().Err()
		}
	}
	fmt.Fprintf(w, `{"access_token":"token-%03d","expires_in":%d}`, n, i.lifetime)
	return w.Result(), nil
}

func (i *issuer) source() *Source {
	return NewSource(Grant{TokenURL: "https://login.test/token?key=hidden", ClientID: "id", ClientSecret: "secret", Client: &http.Client{Transport: i}})
}

func expectToken(t *testing.T, s *Source, want string) {
	t.Helper()
	if got, err := s.Token(t.Context()); got != want || err != nil {
		t.Errorf("got %q, %v; want %s", got, err, want)
	}
}

func TestCallersShareATokenUntilHalfOfItsLifetime(t *testing.T) {
	for lifetime, half := range map[int]time.Duration{600: 5 * time.Minute, 4: 2 * time.Second, 0: assumedLifetime / 2} {
		synctest.Test(t, func(t *testing.T) {
			s := (&issuer{lifetime: lifetime}).source()
			var callers sync.WaitGroup
			for range 20 {
				callers.Go(func() { expectToken(t, s, "token-001") })
			}
			callers.Wait()
			time.Sleep(half - time.Millisecond)
			expectToken(t, s, "token-001")
			time.Sleep(time.Millisecond)
			expectToken(t, s, "token-002")
			if got := s.Redact("token-001 token-002 token-003"); got != "[redacted] [redacted] token-003" {
				t.Error(got)
			}
		})
	}
}

func TestATokenOutlastsAnOutageUntilItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &issuer{lifetime: 600}
		s := server.source()
		expectToken(t, s, "token-001")
		server.status = func(r *http.Request) int {
			<-r.Context().Done()
			return http.StatusServiceUnavailable
		}
		time.Sleep(400 * time.Second)
		start := time.Now()
		for range 3 {
			expectToken(t, s, "token-001")
		}
		if waited := time.Since(start); waited != renewalWait {
			t.Errorf("waited %s for a server that hangs", waited)
		}
		time.Sleep(200 * time.Second)
		_, err := s.Token(t.Context())
		if err == nil || IsRejected(err) || strings.Contains(err.Error(), "hidden") {
			t.Fatalf("after the expiry: %v", err)
		}
		before := server.requests.Load()
		if _, err := s.Token(t.Context()); err == nil || server.requests.Load() != before {
			t.Errorf("a failed request was repeated without a delay: %v", err)
		}
		server.status = nil
		time.Sleep(retryDelay)
		expectToken(t, s, fmt.Sprintf("token-%03d", before+1))
	})
}

func TestOnlyTwoRejectionsAreARejection(t *testing.T) {
	for _, c := range []struct {
		basic, body      int
		failed, rejected bool
	}{{401, 0, false, false}, {401, 400, true, true}, {503, 401, true, false}, {401, 503, true, false}} {
		_, err := (&issuer{status: func(r *http.Request) int {
			if r.Header.Get("Authorization") != "" {
				return c.basic
			}
			return c.body
		}}).source().Token(t.Context())
		if (err != nil) != c.failed || IsRejected(err) != c.rejected {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestTokensThatAreAlwaysRejectedAreReplacedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &issuer{lifetime: 600}
		s := server.source()
		for range 150 {
			token, _ := s.Token(t.Context())
			s.Reject(token)
			time.Sleep(100 * time.Millisecond)
		}
		expectToken(t, s, "token-003") // replaced after 0 and 10 seconds
		s.Accept("token-003")
		s.Reject("token-002")
		expectToken(t, s, "token-003")
		s.Reject("token-003")
		expectToken(t, s, "token-004")
	})
}

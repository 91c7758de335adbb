package server

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// How a process without a catalog treats those who read its metrics.
const (
	askLimit       = 5 * time.Second
	admittedFor    = time.Minute // a token is not asked about again
	admittedAlone  = time.Hour   // nor while no controller answers: that is when metrics are wanted
	maxAdmitted    = 64
	maxRefusalText = 1 << 10
)

// scrapers lets those read metrics who may read a controller's: tokens are in the
// catalog, so a controller is asked about them.
type scrapers struct {
	client *http.Client
	url    func() string // of a controller
	clock  func() time.Time

	mu       sync.Mutex // guards admitted
	admitted map[[sha256.Size]byte]time.Time
}

// toScrapers restricts the metrics to the owner, and to the callers that a controller admits.
func (c *controllerClient) toScrapers(next http.Handler) http.Handler {
	if c.options.Auth == auth.ModeOff {
		return next
	}
	a := &scrapers{
		client: &http.Client{Transport: c.transport(), Timeout: askLimit}, url: c.URL, clock: c.options.Clock,
		admitted: map[[sha256.Size]byte]time.Time{},
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, why := a.admit(r); status != http.StatusOK {
			if status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", "Bearer")
			}
			http.Error(w, why, status)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (a *scrapers) admit(r *http.Request) (status int, why string) {
	if rpc.FromOwner(r.Context()) {
		return http.StatusOK, ""
	}
	header := r.Header.Get("Authorization")
	who := sha256.Sum256([]byte(header))
	if a.knows(who, admittedFor) {
		return http.StatusOK, ""
	}
	ask, err := http.NewRequestWithContext(r.Context(), http.MethodGet, a.url()+auth.MetricsAccessPath, nil)
	if err != nil {
		return http.StatusInternalServerError, err.Error()
	}
	rpc.MarkForwarded(ask.Header, false)
	if header != "" {
		ask.Header.Set("Authorization", header)
	}
	answer, err := a.client.Do(ask)
	if err != nil {
		if a.knows(who, admittedAlone) {
			return http.StatusOK, ""
		}
		return http.StatusServiceUnavailable, fmt.Sprintf("no controller is available to verify the token: %v", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, maxRefusalText)) // the status says enough
		return answer.StatusCode, string(text)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.admitted) >= maxAdmitted {
		clear(a.admitted)
	}
	a.admitted[who] = a.clock()
	return http.StatusOK, ""
}

func (a *scrapers) knows(who [sha256.Size]byte, lately time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	since, ok := a.admitted[who]
	return ok && a.clock().Sub(since) < lately
}

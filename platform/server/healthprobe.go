package server

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
)

// The timeout of a controller's responsiveness check, and how long its result is reused.
const (
	pulseLimit = time.Second            // the timeout of a minimal request
	pulseEvery = 200 * time.Millisecond // more frequent checks reuse the result
)

// pulse checks whether a controller responds. The connections of a process that is suspended, or whose machine is gone, stay
// open for a long time.
type pulse struct {
	http *http.Client

	mu    sync.Mutex // held during a check, whose result the waiting callers share
	url   string
	at    time.Time
	quiet bool
}

func (c *controllerClient) pulse() *pulse { return &pulse{http: c.http} }

// silent reports whether the controller at a URL is unresponsive.
func (p *pulse) silent(ctx context.Context, url string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return false // the caller no longer needs the result
	}
	if p.url == url && time.Since(p.at) < pulseEvery {
		return p.quiet
	}
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), pulseLimit)
	defer cancel()
	r, err := http.NewRequestWithContext(limited, http.MethodGet, url+cluster.HealthPath, http.NoBody)
	if err != nil {
		return false
	}
	answer, err := p.http.Do(r)
	if err == nil {
		_ = answer.Body.Close() // any response is enough
	}
	p.url, p.at, p.quiet = url, time.Now(), err != nil
	return p.quiet
}

// silentFormer is like silent, but exempts the current leader, which is only busy.
func (p *pulse) silentFormer(leader func() string) func(context.Context, string) bool {
	return func(ctx context.Context, url string) bool { return leader() != url && p.silent(ctx, url) }
}

package remote

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
)

// tellEvery is how often a server's failures are logged while their kind is the same.
const tellEvery = 30 * time.Second

// trouble logs failed attempts immediately, because their calls keep retrying for a minute. It is safe for concurrent use.
type trouble struct {
	log   *slog.Logger
	meter *operator.Meter

	mu    sync.Mutex // guards what follows
	kind  string
	told  time.Time
	since int       // failed attempts since the last log message
	begun time.Time // the time of the first failure
	last  time.Time // the time of the last failure
}

func (t *trouble) attempt(function string, e *endpoint.Error) {
	now, cause := time.Now(), e.Cause.Error()
	kind, _, _ := strings.Cut(cause, ":") // the rest can contain a connection's port
	t.mu.Lock()
	if now.Sub(t.last) > tellEvery { // calls have succeeded since, or there were none
		t.begun = now
	}
	t.last = now
	t.meter.Problem.Store(&operator.Problem{Text: fmt.Sprintf("%s: POST %s: %s; retrying", function, e.URL, cause), Micros: now.UnixMicro(), Since: t.begun.UnixMicro()})
	t.since++
	if kind == t.kind && now.Sub(t.told) < tellEvery {
		t.mu.Unlock()
		return
	}
	attempts := t.since
	t.kind, t.told, t.since = kind, now, 0
	t.mu.Unlock()
	t.log.Warn("function call failed; retrying", "function", function, "url", e.URL, "reason", cause, "attempts", attempts)
}

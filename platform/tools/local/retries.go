package local

import (
	"log/slog"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime"
)

// retryLog logs why operators are retrying. On a server, the pipeline's status shows that.
type retryLog struct {
	log    *slog.Logger
	tasks  []*runtime.Task
	logged map[*operator.Meter]bool
}

// update logs each outage once.
func (l *retryLog) update() {
	for _, t := range l.tasks {
		for _, m := range t.Meters() {
			p := m.Away.Load()
			if p != nil && !l.logged[m] {
				l.log.Warn("an external system is unavailable; retrying", "error", p.Text)
			}
			l.logged[m] = p != nil
		}
	}
}

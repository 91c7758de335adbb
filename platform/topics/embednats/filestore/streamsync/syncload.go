package streamsync

import "time"

// loadWindow is the time over which the load of the syncer is measured. Changing GOMAXPROCS stops all goroutines.
const loadWindow = 250 * time.Millisecond

// syncLoad adds a spare processor while the syncer is busy most of the time. A thread keeps its processor during a short
// sync, so one CPU would otherwise be idle while clients wait.
type syncLoad struct {
	addSpare func() (remove func())
	remove   func() // nil without a spare
	since    time.Time
	busy     time.Duration
}

// note records a round.
func (l *syncLoad) note(began, ended time.Time) {
	l.busy += ended.Sub(began)
	elapsed := ended.Sub(l.since)
	if elapsed < loadWindow {
		return
	}
	if l.busy > elapsed/2 && l.remove == nil {
		l.remove = l.addSpare()
	} else if l.busy < elapsed/4 {
		l.release()
	}
	l.since, l.busy = ended, 0
}

func (l *syncLoad) release() {
	if l.remove != nil {
		l.remove()
		l.remove = nil
	}
}

package cdc

import (
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// Checks counts a driver's catalog checks, which find the changes that the log omits. A change that follows DDL must not be
// checkpointed before the next check has completed. Its fetch therefore waits in the outbox, while the reader continues.
type Checks struct {
	Required, Completed uint64
	// Blocked is set if a check had to skip such a table. Checkpoints wait meanwhile.
	Blocked bool
}

// The limits of the outbox. Beyond them, fetches are delivered as parts of a transaction.
const (
	maxOutboxFetches = 1024
	maxOutboxBytes   = 16 << 20
)

type outbox struct {
	fetches []waitingFetch
	bytes   int
}

type waitingFetch struct {
	connector.LogFetch
	check uint64
	bytes int
}

func (o *outbox) push(f connector.LogFetch, check uint64) {
	w := waitingFetch{LogFetch: f, check: check}
	for i := range f.Tables {
		w.bytes += f.Tables[i].Bytes
	}
	o.fetches, o.bytes = append(o.fetches, w), o.bytes+w.bytes
}

func (o *outbox) ready(completed uint64) bool {
	return len(o.fetches) > 0 && o.fetches[0].check <= completed
}

func (o *outbox) full() bool {
	return len(o.fetches) > maxOutboxFetches || len(o.fetches) > 1 && o.bytes > maxOutboxBytes
}

// release returns the next fetch, unless it has to wait.
func (l *Log[T, P]) release() (_ connector.LogFetch, ok bool) {
	o := &l.outbox
	if len(o.fetches) == 0 {
		return connector.LogFetch{}, false
	}
	checked := o.ready(l.Checks.Completed) || l.Driver.Hold() != connector.BeforeHold || l.Any(T.Copying)
	if !checked && !o.full() {
		return connector.LogFetch{}, false
	}
	w := o.fetches[0]
	o.fetches, o.bytes = slices.Delete(o.fetches, 0, 1), o.bytes-w.bytes
	w.InTransaction = w.InTransaction || !checked || l.delayed
	return w.LogFetch, true
}

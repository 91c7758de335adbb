package jetstream

import (
	"strconv"

	"github.com/nats-io/nats.go"
)

// headerRepair marks a message that a sink may have published before a rollback of the stream. A lost original had a
// higher sequence than the header's value.
const headerRepair = "Weir-Repair"

// skipRollback records how far the reader had read if the stream has lost that position.
func (r *reader) skipRollback(s state) {
	switch {
	case r.pos.Incarnation != s.incarnation:
		r.rolledBack = 0
	case s.first <= r.pos.next():
		r.rolledBack = max(r.rolledBack, r.pos.reach())
	}
}

// skipsCopy reports whether the reader may have read a message's original before a rollback. The sequence of the original
// is unknown, so this includes the unread messages of the transactions that were in progress at the reader's position.
func (r *reader) skipsCopy(m *nats.Msg, d delivery) bool {
	if r.rolledBack == 0 || m.Header[headerRepair] == nil {
		return false
	}
	if after, err := strconv.ParseUint(m.Header.Get(headerRepair), 10, 64); err != nil || after >= r.rolledBack {
		return false
	}
	if r.skipped == nil {
		r.skipped = r.lost(d.stream, 0, "records that a sink published again after a rollback of stream "+r.cfg.Topic.Stream+" may have been read before it")
	}
	return true
}

package jetstream

import (
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// sendHistory records which chunks may have been stored before, and therefore require headerRepair.
type sendHistory struct {
	mu      sync.Mutex
	writers map[connector.WriterID]writerSends
}

type writerSends struct {
	first uint64          // earlier transactions were restored, so another process may have published them
	last  map[int]txnMark // by partition
}

func (h *sendHistory) prepared(id connector.WriterID, checkpoint uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.writers == nil {
		h.writers = map[connector.WriterID]writerSends{}
	}
	if _, ok := h.writers[id]; !ok {
		h.writers[id] = writerSends{first: checkpoint, last: map[int]txnMark{}}
	}
}

func (h *sendHistory) add(id connector.WriterID, partition int, m txnMark) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w := h.writers[id]; !w.includes(partition, m) {
		w.last[partition] = m
	}
}

func (h *sendHistory) includes(id connector.WriterID, partition int, m txnMark) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.writers[id].includes(partition, m)
}

func (w writerSends) includes(partition int, m txnMark) bool {
	last := w.last[partition]
	return w.last == nil || m.checkpoint < max(w.first, last.checkpoint) || m.checkpoint == last.checkpoint && m.chunk <= last.chunk
}

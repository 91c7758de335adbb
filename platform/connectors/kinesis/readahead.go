package kinesis

// Limits of reading ahead. A page can have 10 MB, so the shards share a budget, and request only as many records as fit.
const (
	aheadRecords = 2000     // of a shard, above which nothing more is requested
	aheadBytes   = 32 << 20 // of all shards, if the memory budget allows it; as much again can be in flight
	// minPageRecords lets a page advance even if it starts with the last record that was read.
	minPageRecords = 2
	// pageGrowth limits how much larger a page is than the one before, in case later records are larger.
	pageGrowth = 16
	// recordOverhead is roughly the memory that a record requires besides its data and key.
	recordOverhead = 128
)

func (r *record) size() int { return len(r.Data) + len(r.PartitionKey) + recordOverhead }

// share returns the bytes that one shard may read ahead. The lock is held.
func (b *inbox) share() int { return b.cfg.budget.Limit(2*aheadBytes) / 2 / max(b.reading, 1) }

// pageLimit returns how many records to request next. limit was requested last, or is 0, and got was returned.
func (b *inbox) pageLimit(limit int, got []record) int {
	b.mu.Lock()
	share := b.share()
	b.mu.Unlock()
	if limit == 0 {
		return max(share/defaultLimits.recordBytes, minPageRecords)
	}
	if len(got) == 0 {
		return limit
	}
	total := 0
	for i := range got {
		total += got[i].size()
	}
	return max(min(share/(total/len(got)), limit*pageGrowth, maxRecords), minPageRecords)
}

// room waits until a shard may fetch more. A shard without waiting records always may, because the others wait for it.
func (b *inbox) room(s *shard) bool {
	for {
		b.mu.Lock()
		full := len(s.waiting) > aheadRecords || s.bytes > b.share()
		b.mu.Unlock()
		if !full {
			return b.ctx.Err() == nil
		}
		select {
		case <-s.taken:
		case <-b.ctx.Done():
			return false
		}
	}
}

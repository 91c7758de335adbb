package match

import (
	"fmt"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/store/state"
)

// A key with few rows is read from state and written back whenever rows are due. For a long partial match that would be
// quadratic, so its runs stay in memory, and are written at each barrier. Its rows are always in state.
const (
	minCachedRows  = 32
	maxCachedBytes = 256 << 20 // per task; the memory budget can impose less
	// reserveStep is the granularity with which the growth of a partition is reserved.
	reserveStep = 256 << 10
)

// The approximate memory of the parts of a partition.
const (
	keyBytes   = 64
	startBytes = 96
	runBytes   = 128 // and again for each digest
)

// partition contains the partial matches of a key.
type partition struct {
	first   int       // the number of the first stored row
	keys    [][]byte  // of the stored rows
	starts  []*start  // in order; can include ended starts
	cohorts []*cohort // except those in bands
	bands   []*band

	hash     uint64 // of the key
	reserved int64  // bytes; 0 unless it is cached
	dirty    bool   // the runs in state are outdated
}

// end returns the number after that of the last stored row.
func (p *partition) end() int { return p.first + len(p.keys) }

// oldest returns the first start that has not ended, or nil.
func (p *partition) oldest() *start {
	for ; len(p.starts) > 0; p.starts = p.starts[1:] {
		if p.starts[0].cohort != nil {
			return p.starts[0]
		}
	}
	return nil
}

func (p *partition) size() (runs int, bytes int64) {
	total := len(p.keys)*keyBytes + len(p.starts)*startBytes
	for _, c := range p.cohorts {
		runs, total = runs+len(c.runs), total+c.bytes+len(c.runs)*(1+len(c.runs[0].digests))*runBytes
	}
	for _, b := range p.bands { // it records a row only once, and no longer than the row is stored
		runs, total = runs+b.heaps[0].Len(), total+b.bytes+min(b.rows, len(p.keys)+b.heaps[0].Len())*edgeBytes
	}
	return runs, int64(total)
}

// checkSize applies MaxRuns and the memory limit to the current partition.
func (o *Operator) checkSize() error {
	runs, bytes := o.partition.size()
	if runs > MaxRuns {
		return &native.RowError{Permanent: true, Text: fmt.Sprintf("MATCH_RECOGNIZE has more than %d partial matches for one key; make the conditions "+
			"of the variables mutually exclusive, or add WITHIN", MaxRuns)}
	}
	if more := bytes - o.partition.reserved - o.growth; more >= reserveStep {
		if err := o.ctx.Memory.Reserve(more); err != nil {
			return err
		}
		o.growth += more
	}
	return nil
}

// cache contains the partitions that stay in memory.
type cache struct {
	account    *memory.Account
	partitions map[string]*partition
	bytes      int64
	full       bool // a partition was rejected since the last barrier
}

// put adds or updates a partition, or removes it and returns false if it is small or does not fit.
func (c *cache) put(key []byte, hash uint64, p *partition) bool {
	if len(p.keys) >= minCachedRows {
		_, bytes := p.size()
		more := bytes - p.reserved
		if more <= 0 || c.bytes+more <= maxCachedBytes && c.account.ReserveSpillable(more) {
			c.account.Release(max(-more, 0))
			c.partitions[string(key)], c.bytes = p, c.bytes+more
			p.hash, p.reserved, p.dirty = hash, bytes, true
			return true
		}
		c.full = true
	}
	c.remove(key)
	return false
}

func (c *cache) remove(key []byte) {
	if p := c.partitions[string(key)]; p != nil {
		delete(c.partitions, string(key))
		c.account.Release(p.reserved)
		c.bytes -= p.reserved
	}
}

// writeCache stores the runs of the changed partitions. If memory is short, it evicts the others.
func (o *Operator) writeCache() error {
	s, evicts := o.ctx.State, o.cache.full || o.ctx.Memory.ShouldSpill()
	o.cache.full = false
	for key, p := range o.cache.partitions {
		if p.dirty {
			state.MakeRoom(s)
			slot := s.Resolve(state.Keys{Bytes: []byte(key), Offsets: []int32{0, int32(len(key))}}, []uint64{p.hash}, nil)[0]
			if err := o.storeRuns(slot, p); err != nil {
				return err
			}
		} else if evicts {
			o.cache.remove([]byte(key))
		}
	}
	return nil
}

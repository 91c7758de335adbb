package runtime

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Parameters of hot key detection.
const (
	heavyKeys   = 8    // counted keys; they include every key with more than 1/9 of the rows
	heavyLooks  = 16   // rows sampled per batch
	heavyWindow = 4096 // rows after which the counts are halved
	heavyLeast  = 64   // minimum number of rows for estimating a share
	// heavyBytes is the maximum length of a reported key.
	heavyBytes = 256
	// HeavyShare is the share of rows at which a key is reported as hot.
	HeavyShare = 0.2
)

// HotKey is a hot key: one that accounts for a large share of the rows sent to a stage.
type HotKey struct {
	Stage jobgraph.StageID // the stage that receives the rows
	Key   []byte           // its canonical bytes
	Share float64          // a lower bound, from 0 to 1
}

// heavy finds the hot keys of an edge by sampling a few rows of each batch. It uses Misra-Gries counters, which never
// overestimate. The task's goroutine updates it, and any goroutine can read it.
type heavy struct {
	stage jobgraph.StageID

	mu     sync.Mutex // guards the fields below
	rows   uint32     // sampled rows
	counts [heavyKeys]heavyCount
}

type heavyCount struct {
	hash uint64
	rows uint32 // 0 if the counter is unused
	key  []byte
}

// heavyOf returns nil if hot keys are irrelevant: the edge is not hash-partitioned, has one target, or is a feedback edge.
func heavyOf(e EdgeSpec) *heavy {
	if e.Edge.Partitioning != jobgraph.Hash || e.Edge.Feedback || len(e.Targets) < 2 {
		return nil
	}
	return &heavy{stage: e.Edge.To}
}

// look samples the keys of a batch.
func (h *heavy) look(keys *key.Keys, hashes []uint64) {
	if h == nil || len(hashes) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	step := max(len(hashes)/heavyLooks, 1)
	for i := int(h.rows) % step; i < len(hashes); i += step {
		h.count(keys.Key(i), hashes[i])
	}
	if h.rows >= heavyWindow {
		h.rows /= 2
		for i := range h.counts {
			h.counts[i].rows /= 2
		}
	}
}

func (h *heavy) count(key []byte, hash uint64) {
	h.rows++
	free := -1
	for i := range h.counts {
		switch c := &h.counts[i]; {
		case c.rows > 0 && c.hash == hash:
			c.rows++
			return
		case c.rows == 0:
			free = i
		}
	}
	if free < 0 {
		for i := range h.counts {
			h.counts[i].rows--
		}
		return
	}
	c := &h.counts[free]
	c.hash, c.rows = hash, 1
	c.key = append(c.key[:0], key[:min(len(key), heavyBytes+1)]...)
}

// list returns the hot keys, the most frequent first.
func (h *heavy) list() (out []HotKey) {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.counts {
		c := &h.counts[i]
		if share := float64(c.rows) / float64(max(h.rows, heavyLeast)); share >= HeavyShare && len(c.key) <= heavyBytes {
			out = append(out, HotKey{Stage: h.stage, Key: bytes.Clone(c.key), Share: share})
		}
	}
	slices.SortFunc(out, func(a, b HotKey) int { return cmp.Compare(b.Share, a.Share) })
	return out
}

// HeavyKeys returns the hot keys among the rows that the task sent recently. It is safe for
// concurrent use.
func (t *Task) HeavyKeys() []HotKey {
	var out []HotKey
	for _, h := range t.heavy {
		out = append(out, h.list()...)
	}
	return out
}

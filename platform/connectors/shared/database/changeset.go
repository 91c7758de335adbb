package database

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// The effect of a transaction must not depend on how it was cut into chunks, or on whether it was spilled. A part therefore
// treats its unpublished transactions as one set of changes, with only the newest row of each key. It reads them in several
// passes, and has one transaction in memory at a time. See ADR 114.

// maxIndexedKeys bounds the keys that are in memory while superseded rows are searched. More keys require more passes.
const maxIndexedKeys = 1 << 20

// changeKind is a set of the kinds of rows.
type changeKind uint8

const (
	upserts changeKind = 1 << iota // or appended rows
	deletes
)

func kindOf(b *batch.Batch, row int) changeKind {
	if batch.TakesBack(b.Kind(row)) {
		return deletes
	}
	return upserts
}

// chunkIndex describes the rows of a chunk.
type chunkIndex struct {
	kinds      changeKind
	superseded []uint64 // a bit for each row whose key occurs in a later chunk; nil if there is none
	searched   bool     // all earlier chunks have been searched for its keys
}

func (c *chunkIndex) isSuperseded(i int) bool {
	return c.superseded != nil && c.superseded[i/64]&(1<<(i%64)) != 0
}

// changeSet is a sink's transactions in the order of their checkpoints.
type changeSet struct {
	sink         *Sink
	transactions []connector.Transaction
	chunks       [][]chunkIndex // by transaction; nil if the sink has no key, so every row is appended
}

// contains reports whether a transaction may have rows of some kinds.
func (c *changeSet) contains(transaction int, kinds changeKind) bool {
	if c.chunks == nil {
		return kinds&upserts != 0
	}
	return slices.ContainsFunc(c.chunks[transaction], func(chunk chunkIndex) bool { return chunk.kinds&kinds != 0 })
}

func (c *changeSet) hasDeletes() bool {
	for i := range c.transactions {
		if c.contains(i, deletes) {
			return true
		}
	}
	return false
}

// each visits the rows of some kinds that are the newest of their keys. The batch is valid only during the call.
func (c *changeSet) each(ctx context.Context, kinds changeKind, visit func(*batch.Batch, []int32, Statements) error) error {
	for i, t := range c.transactions {
		if !c.contains(i, kinds) {
			continue
		}
		loaded, err := t.Loaded(ctx)
		if chunk := -1; err == nil {
			err = c.sink.eachChunk(ctx, loaded, func(b *batch.Batch, s Statements) error {
				rows := Every(b)
				if chunk++; c.chunks != nil {
					rows = slices.DeleteFunc(rows, func(row int32) bool {
						return kindOf(b, int(row))&kinds == 0 || c.chunks[i][chunk].isSuperseded(int(row))
					})
				}
				if len(rows) == 0 {
					return nil
				}
				return visit(b, rows, s)
			})
		}
		if err != nil {
			return c.sink.wrap(t, err)
		}
	}
	return nil
}

// index finds the superseded rows. Each pass collects about maxKeys keys of the newest chunks that are left, and searches
// the earlier chunks for them.
func (c *changeSet) index(ctx context.Context, maxKeys int) error {
	if len(c.sink.cfg.Key) == 0 {
		return nil
	}
	c.chunks = make([][]chunkIndex, len(c.transactions))
	search := keySearch{key: c.sink.cfg.Key, maxKeys: maxKeys, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}}
	for incomplete := true; incomplete; incomplete = search.full {
		search.newer, search.full = map[keyHash]struct{}{}, false
		for i, t := range slices.Backward(c.transactions) {
			if len(c.chunks[i]) > 0 && c.chunks[i][0].searched {
				continue
			}
			if err := c.search(ctx, i, &search); err != nil {
				return c.sink.wrap(t, err)
			}
		}
	}
	return nil
}

// search passes the chunks of a transaction to a keySearch, newest first.
func (c *changeSet) search(ctx context.Context, transaction int, search *keySearch) error {
	t, err := c.transactions[transaction].Loaded(ctx)
	if err != nil {
		return err
	}
	if c.chunks[transaction] == nil {
		c.chunks[transaction] = make([]chunkIndex, len(t.Chunks))
	}
	for i, encoded := range slices.Backward(t.Chunks) {
		chunk := &c.chunks[transaction][i]
		if chunk.searched {
			continue
		}
		b, err := rowbuffer.DecodeChanges(encoded)
		if err == nil {
			err = search.visit(b, chunk, transaction == 0 && i == 0)
			b.Release()
		}
		if err != nil {
			return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
	}
	if c.transactions[transaction].Spilled != nil {
		connector.ReportProgress(ctx)
	}
	return ctx.Err()
}

// keyHash is wide enough that different keys do not collide in practice.
type keyHash [2]uint64

// keySearch is the state of one pass of changeSet.index.
type keySearch struct {
	key     []string
	maxKeys int
	seeds   [2]maphash.Seed
	newer   map[keyHash]struct{}
	full    bool // the keys of a chunk were left to the next pass
}

// visit marks the rows whose keys occur in newer chunks, and collects the other keys if there is room.
func (s *keySearch) visit(b *batch.Batch, chunk *chunkIndex, oldest bool) error {
	for row := range b.Len() {
		chunk.kinds |= kindOf(b, row)
	}
	s.full = s.full || !oldest && len(s.newer) >= s.maxKeys
	if chunk.searched = !s.full; oldest && len(s.newer) == 0 {
		return nil
	}
	keyer, err := batch.NewKeyer(b.Schema, s.key)
	if err == nil {
		err = keyer.Encode(b)
	}
	if err != nil {
		return err
	}
	for row := range b.Len() {
		key := keyer.Keys.Key(row)
		hash := keyHash{maphash.Bytes(s.seeds[0], key), maphash.Bytes(s.seeds[1], key)}
		if _, found := s.newer[hash]; found {
			if chunk.superseded == nil {
				chunk.superseded = make([]uint64, (b.Len()+63)/64)
			}
			chunk.superseded[row/64] |= 1 << (row % 64)
		} else if !s.full && !oldest {
			s.newer[hash] = struct{}{}
		}
	}
	return nil
}

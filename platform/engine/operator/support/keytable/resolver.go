package keytable

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

const (
	// minRepeatedRows is the smallest batch that is searched for repeated keys.
	minRepeatedRows = 256
	// batchesAfterDistinct is how many batches are not searched after one whose keys were mostly distinct.
	batchesAfterDistinct = 32
)

// Resolver fills a Table from batches in which keys repeat. It finds the distinct keys column by column, so that each is
// encoded and looked up in state only once.
type Resolver struct {
	key      *hashkey.Key
	distinct *hashkey.Table
	sequence hashkey.Sequence
	skipped  int // batches that remain to be skipped
}

// NewResolver returns a resolver for the named key columns, which must exist.
func NewResolver(s *schema.Schema, key []string) *Resolver {
	return &Resolver{key: hashkey.New(s, key), distinct: hashkey.NewTable(s, key)}
}

// Suits reports whether Resolve can be used for a batch and is likely to save time.
func (r *Resolver) Suits(b *batch.Batch) bool {
	if r.skipped > 0 {
		r.skipped--
		return false
	}
	return b.Len() >= minRepeatedRows && !r.key.MayBeTooLong(b.Columns)
}

// Resolve has the same effect on t as resolving the key of every row and calling Fill.
func (r *Resolver) Resolve(t *Table, s state.Backend, keyer *batch.Keyer, b *batch.Batch) error {
	r.distinct.Reset()
	numbers := r.distinct.Lookup(b.Columns, r.sequence.Of(b), true)
	keys := r.distinct.Len()
	t.First, t.Numbers = slices.Grow(t.First[:0], keys)[:keys], slices.Grow(t.Numbers[:0], len(numbers))[:len(numbers)]
	for i, number := range slices.Backward(numbers) {
		t.Numbers[i], t.First[number] = uint32(number), int32(i)
	}
	if 2*keys > len(numbers) {
		r.skipped = batchesAfterDistinct
	}
	b.Retain()
	first := b.View()
	defer first.Release()
	copy(first.Select(keys), r.distinct.Added())
	if err := keyer.Encode(first); err != nil {
		return err
	}
	t.Slots = s.Resolve(state.Keys{Bytes: keyer.Keys.Bytes, Offsets: keyer.Keys.Offsets}, keyer.Hashes, t.Slots[:0])
	return nil
}

package keytable

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// Resolver finds the keys of batches. If keys repeat, it finds the distinct ones column by column, so that each is
// encoded and looked up in state only once.
type Resolver struct {
	keyer    *batch.Keyer
	key      *hashkey.Key
	columns  []frame.Column
	grouper  hashkey.Grouper
	sequence hashkey.Sequence
	slots    []state.Slot
}

// NewResolver returns a resolver that encodes the named key columns with keyer.
func NewResolver(keyer *batch.Keyer, s *schema.Schema, key []string) *Resolver {
	return &Resolver{keyer: keyer, key: hashkey.New(s, key)}
}

// EncodeDistinct leaves the distinct keys of a batch in the keyer, and returns their numbering. Rows that differ in an
// extra column count as different keys. It returns nil if the caller must encode the key of every row, because that
// is faster or a key may be too long.
func (r *Resolver) EncodeDistinct(b *batch.Batch, extra ...frame.Column) *hashkey.Grouper {
	g := &r.grouper
	if !g.Worthwhile(b.Len()) || r.key.MayBeTooLong(b.Columns) {
		return nil
	}
	if r.columns = append(append(r.columns[:0], r.key.Columns...), extra...); !g.Group(r.columns, r.sequence.Of(b)) {
		return nil
	}
	first := b.Retain().View()
	defer first.Release()
	copy(first.Select(len(g.FirstRows)), g.FirstRows)
	if r.keyer.Encode(first) != nil {
		return nil // encoding every row reports the error
	}
	return g
}

// Resolve fills t with the keys of a batch, and passes the rows whose keys are too long to reject. It takes ownership of
// b, and returns the remaining rows.
func (r *Resolver) Resolve(t *Table, s state.Backend, b *batch.Batch, reject func(string, *batch.Batch, int) error) (*batch.Batch, error) {
	if g := r.EncodeDistinct(b); g != nil {
		t.Numbers, g.Numbers = g.Numbers, t.Numbers
		t.First, g.First = g.First, t.First
		t.Slots = s.Resolve(state.Keys(r.keyer.Keys), r.keyer.Hashes, t.Slots[:0])
		return b, nil
	}
	b, err := r.keyer.EncodeFitting(b, reject)
	if err != nil {
		return nil, err
	}
	r.slots = s.Resolve(state.Keys(r.keyer.Keys), r.keyer.Hashes, r.slots[:0])
	t.Fill(r.slots)
	return b, nil
}

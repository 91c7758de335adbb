package verify

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/spool"
)

// batchRows and batchBytes bound the batches that are built from packed rows.
const (
	batchRows  = 1024
	batchBytes = 1 << 20
)

// The recomputed rows are expected, and the stored rows are actual.
const (
	expected = spool.Expected
	actual   = spool.Actual
)

// packedSpool is a spool whose keys and rows are packed.
type packedSpool struct {
	*spool.Spool
	rows, key *codec
	// upserts is set if an expected row replaces the one with its key. Otherwise the rows of a key are a multiset.
	upserts bool
}

func newSpool(ctx *operator.Context, rows *schema.Schema, key []string, upserts bool) *packedSpool {
	return &packedSpool{Spool: spool.New(ctx), rows: newCodec(rows, rows.Names()), key: newCodec(rows, key), upserts: upserts}
}

// add stores and releases a batch. A retraction among the actual rows stands for a row that does not fit the column types.
func (s *packedSpool) add(b *batch.Batch, to spool.Side, origin int64) error {
	defer b.Release()
	for i := range b.Len() {
		row := b.Row(i)
		c := spool.Change{Key: s.key.pack(b.Columns, row), Row: s.rows.pack(b.Columns, row), Side: to, Count: 1, Origin: origin}
		switch retracts := batch.TakesBack(b.Kind(row)); {
		case to == actual && retracts:
			c.Effect = spool.Unreadable
		case to == expected && s.upserts:
			if c.Effect = spool.Replaces; retracts {
				c.Count = 0
			}
		case retracts:
			c.Count = -1
		}
		if err := s.Add(c); err != nil {
			return err
		}
	}
	return nil
}

package boundedtable

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/join/pairs"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/keytable"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// columnar joins a batch without packing its rows. The table rows of each distinct key are unpacked once.
type columnar struct {
	resolver *keytable.Resolver
	unpacked *frame.Builder
	starts   []int32 // by key: its first unpacked row. The last element is the number of rows.
	pairs    *pairs.Builder
}

func (o *Operator) openColumnar(out *schema.Schema) error {
	c, in := &o.columnar, o.ctx.Inputs[rows]
	right, err := schema.New(out.Fields[len(in.Fields):]...)
	if err != nil {
		return err
	}
	c.resolver, c.unpacked = keytable.NewResolver(o.keyers[rows], in, o.ctx.Key[rows]), frame.NewBuilder(right)
	c.pairs, err = pairs.NewBuilder(out, len(in.Fields))
	return err
}

// lookUpColumns is lookUp for a join without a condition. It takes ownership of b.
func (o *Operator) lookUpColumns(b *batch.Batch) (err error) {
	distinct := o.columnar.resolver.EncodeDistinct(b)
	if distinct == nil {
		if b, err = o.keyers[rows].EncodeFitting(b, o.ctx.Refuse); err != nil {
			return err
		}
	}
	defer b.Release()
	if fits, err := o.unpack(); err != nil {
		return err
	} else if fits {
		return o.emitColumns(b, distinct)
	}
	if err := o.keyers[rows].Encode(b); err != nil {
		return err
	}
	return o.lookUp(b)
}

// unpack unpacks the table rows of the encoded keys. It reports false if they exceed the cache or the size of a batch.
func (o *Operator) unpack() (bool, error) {
	c, keyer, size, count := &o.columnar, o.keyers[rows], 0, int32(0)
	c.unpacked.Reset()
	c.starts, o.slots = append(c.starts[:0], 0), o.slots[:0]
	for i := range keyer.Keys.Len() {
		held, cached := o.known[string(keyer.Keys.Key(i))]
		if !cached && o.knownBytes < o.room {
			if len(o.slots) == 0 { // resolve all keys on the first cache miss
				o.slots = o.ctx.State.Resolve(state.Keys(keyer.Keys), keyer.Hashes, o.slots)
			}
			held, cached = o.learn(string(keyer.Keys.Key(i)), o.slots[i])
		}
		if !cached {
			return false, nil
		}
		for _, row := range held {
			if size += len(row); size > batch.MaxBytes {
				return false, nil
			}
			if err := o.formats[table].Read(row, c.unpacked, 0); err != nil {
				return false, fmt.Errorf("cannot read a row of the lookup table: %w", err)
			}
			count++
		}
		if len(held) == 0 && o.config.Keep {
			for column := range o.formats[table].Len() {
				c.unpacked.Column(column).AppendNull()
			}
			count++
		}
		c.starts = append(c.starts, count)
	}
	return true, nil
}

// emitColumns emits each row with the unpacked rows of its key. If distinct is nil, each row has its own key.
func (o *Operator) emitColumns(b *batch.Batch, distinct *hashkey.Grouper) error {
	c := &o.columnar
	columns := [inputs][]frame.Column{b.Columns, c.unpacked.Columns()}
	perBatch := min(batch.MaxRows, batch.MaxBytes/max(1, hashkey.WidestRow(columns[rows])+hashkey.WidestRow(columns[table])))
	for i := range b.Len() {
		key := i
		if distinct != nil {
			key = int(distinct.Numbers[i])
		}
		for partner := c.starts[key]; partner < c.starts[key+1]; partner++ {
			if c.pairs.Add(rows, int32(b.Row(i)), partner); c.pairs.Len() < perBatch {
				continue
			}
			if err := o.emitPairs(columns); err != nil {
				return err
			}
		}
	}
	return o.emitPairs(columns)
}

func (o *Operator) emitPairs(columns [inputs][]frame.Column) error {
	if o.columnar.pairs.Len() == 0 {
		return nil
	}
	out, err := o.columnar.pairs.Finish(columns)
	if err != nil {
		return err
	}
	return o.ctx.Output.Emit(0, out)
}

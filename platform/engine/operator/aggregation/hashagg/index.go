package hashagg

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
)

// maxIndexBytes keeps the string offsets and key numbers of a table within 32 bits.
const maxIndexBytes = 2 << 30

// index numbers distinct keys while memory lasts. After that, it writes the rows of new keys to disk.
type index struct {
	ctx      *operator.Context
	schema   *schema.Schema
	keys     []string
	depth    int
	table    *hashkey.Table
	overflow *spill.Partitions // nil while new keys are accepted
	charged  int

	rows, numbers, absent []int32
}

func newIndex(ctx *operator.Context, s *schema.Schema, keys []string, depth int) index {
	return index{ctx: ctx, schema: s, keys: keys, depth: depth, table: hashkey.NewTable(s, keys)}
}

// lookup returns the listed rows that were not written to disk, and the numbers of their keys.
func (x *index) lookup(columns []frame.Column, rows []int32) (kept, numbers []int32, err error) {
	numbers = x.table.Lookup(columns, rows, x.overflow == nil)
	if x.overflow == nil {
		return rows, numbers, nil
	}
	x.rows, x.numbers, x.absent = x.rows[:0], x.numbers[:0], x.absent[:0]
	for i, number := range numbers {
		if number == hashkey.Absent {
			x.absent = append(x.absent, rows[i])
		} else {
			x.rows, x.numbers = append(x.rows, rows[i]), append(x.numbers, number)
		}
	}
	return x.rows, x.numbers, x.overflow.Append(columns, x.absent)
}

// account charges the table and the given additional memory, and stops accepting keys if that exceeds the budget.
// Memory that grows after that cannot be spilled.
func (x *index) account(additional int) error {
	size := x.table.Size() + additional
	growth := int64(size - x.charged)
	x.charged = size
	if x.overflow != nil && growth > 0 {
		return x.ctx.Memory.Reserve(growth)
	}
	x.ctx.Memory.Charge(growth)
	if x.overflow == nil && x.table.Len() > 0 && (x.table.Size() > maxIndexBytes || x.ctx.Memory.ShouldSpill()) {
		x.overflow = spill.NewPartitions(x.ctx, x.schema, hashkey.New(x.schema, x.keys), x.depth)
	}
	return nil
}

// release frees the table. The overflow remains.
func (x *index) release() {
	x.ctx.Memory.Release(int64(x.charged))
	x.table, x.charged = nil, 0
}

// eachOverflow calls visit for each partition that contains rows.
func (x *index) eachOverflow(visit func(*spill.Buffer) error) error {
	if x.overflow == nil {
		return nil
	}
	for _, partition := range x.overflow.Buffers {
		if err := partition.Flush(); err != nil {
			return err
		}
		if partition.Blocks() > 0 {
			if err := visit(partition); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x *index) close() {
	x.release()
	x.overflow.Close()
}

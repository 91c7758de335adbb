package verify

import (
	"context"
	"maps"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

const (
	// maxGroupedBytes is the size above which records are partitioned before they are grouped in memory.
	maxGroupedBytes = 2 << 20
	// maxPartitionDepth bounds that recursion.
	maxPartitionDepth = 6
	// entryBytes estimates the memory of a key or a row in a group, without its contents.
	entryBytes = 128
	// batchRows and batchBytes bound the batches that are built from packed rows.
	batchRows  = 1024
	batchBytes = 1 << 20
)

// side distinguishes the recomputed rows from the stored rows.
type side int

const (
	expected side = iota
	actual
)

// A record of a spool is a packed key, a packed row, and a tag:
//
//	| origin 62 bits | side 1 bit | retraction 1 bit |
var recordSchema = schema.MustParse("key:binary,row:binary,tag:int64")

// spool groups changes by key. It keeps their order within a key, and spills to disk.
type spool struct {
	ctx       *operator.Context
	rows, key *codec
	// upserts is set if an expected row replaces the one with its key. Otherwise the rows of a key are a multiset.
	upserts  bool
	records  *spill.Buffer
	builder  *frame.Builder
	sequence hashkey.Sequence
}

func newSpool(ctx *operator.Context, rows *schema.Schema, key []string, upserts bool) *spool {
	return &spool{
		ctx: ctx, rows: newCodec(rows, rows.Names()), key: newCodec(rows, key), upserts: upserts,
		records: spill.NewBuffer(ctx, recordSchema), builder: frame.NewBuilder(recordSchema),
	}
}

// add stores and releases a batch. Changes with the same origin have a defined order, unless the origin is 0.
func (s *spool) add(b *batch.Batch, to side, origin int64) error {
	defer b.Release()
	s.builder.Reset()
	for i := range b.Len() {
		row, tag := b.Row(i), origin<<2|int64(to)<<1
		if batch.TakesBack(b.Kind(row)) {
			tag |= 1
		}
		s.builder.Column(0).AppendBytes(s.key.pack(b.Columns, row))
		s.builder.Column(1).AppendBytes(s.rows.pack(b.Columns, row))
		s.builder.Column(2).AppendInt64(tag)
	}
	return s.records.Append(s.builder.Columns(), s.sequence.First(b.Len()))
}

// group is the net effect of the changes of one key.
type group struct {
	key    string
	rows   [2]bag // by side
	origin int64
	// ambiguous is set if another legal order of the changes can leave another expected row.
	ambiguous bool
	// unreadable counts the actual rows that do not fit the column types.
	unreadable int64
}

// each consumes the spool.
func (s *spool) each(visit func(*group) error) error {
	return s.partition(s.records, 0, math.MaxInt, visit)
}

func (s *spool) partition(records *spill.Buffer, depth, parentRows int, visit func(*group) error) error {
	select {
	case <-s.ctx.Ending():
		return context.Canceled
	default:
	}
	if err := records.Flush(); err != nil {
		return err
	}
	size := records.Size()
	if size.Bytes+size.Rows*entryBytes <= maxGroupedBytes || size.Rows == parentRows || depth == maxPartitionDepth {
		return s.group(records, visit)
	}
	parts := spill.NewPartitions(s.ctx, recordSchema, hashkey.New(recordSchema, []string{"key"}), depth)
	defer parts.Close()
	if err := records.Drain(func(b *batch.Batch) error { return parts.Append(b.Columns, s.sequence.Of(b)) }); err != nil {
		return err
	}
	for _, part := range parts.Buffers {
		if err := s.partition(part, depth+1, size.Rows, visit); err != nil {
			return err
		}
	}
	return nil
}

func (s *spool) group(records *spill.Buffer, visit func(*group) error) error {
	var groups []*group
	var used, reserved int64
	defer func() { s.ctx.Memory.Release(reserved) }()
	byKey := map[string]*group{}
	err := records.Drain(func(b *batch.Batch) error {
		for i := range b.Len() {
			key, tag := b.Columns[0].BytesAt(i), b.Columns[2].IntAt(i)
			g := byKey[string(key)]
			if g == nil {
				g = &group{key: string(key), origin: tag >> 2}
				byKey[g.key], groups, used = g, append(groups, g), used+int64(len(key))+entryBytes
			}
			used += s.apply(g, string(b.Columns[1].BytesAt(i)), tag)
		}
		if used > reserved {
			if err := s.ctx.Memory.Reserve(used - reserved); err != nil {
				return err
			}
			reserved = used
		}
		return nil
	})
	for i := 0; err == nil && i < len(groups); i++ {
		err = visit(groups[i])
	}
	return err
}

// apply adds a record to its group, and returns by how many bytes the group has grown.
func (s *spool) apply(g *group, row string, tag int64) (grown int64) {
	origin, to, retracts := tag>>2, side(tag>>1&1), tag&1 == 1
	rows := &g.rows[to]
	switch {
	case to == actual && retracts:
		g.unreadable++
		return 0
	case to == expected && s.upserts:
		g.ambiguous = g.ambiguous || g.origin != 0 && g.origin != origin || origin == 0 && rows.count > 0 && rows.row != row
		if g.origin, grown = origin, rows.add(rows.row, -rows.count); retracts {
			return grown
		}
	case retracts:
		return rows.add(row, -1)
	}
	return grown + rows.add(row, 1)
}

// bag is a multiset of packed rows, whose counts can be negative. Most bags have one row, which requires no map.
type bag struct {
	row    string
	count  int64
	others map[string]int64
}

// add changes the count of a row, and returns by how many bytes the bag has grown.
func (b *bag) add(row string, change int64) int64 {
	before, inMap := b.others[row]
	switch {
	case change == 0:
		return 0
	case !inMap && (b.count == 0 || b.row == row):
		before, b.row, b.count = b.count, row, b.count+change
	case before+change == 0:
		delete(b.others, row)
	case b.others == nil:
		b.others = map[string]int64{row: change}
	default:
		b.others[row] += change
	}
	switch size := int64(len(row)) + entryBytes; before {
	case 0:
		return size
	case -change:
		return -size
	}
	return 0
}

// all yields the rows with their counts.
func (b *bag) all(yield func(string, int64) bool) {
	if b.count == 0 || yield(b.row, b.count) {
		maps.All(b.others)(yield)
	}
}

// Package spool compares two results by key, within a memory limit. Verifications and shadow runs use it.
package spool

import (
	"context"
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
	// maxPendingRows and maxPendingBytes bound the changes that are not yet charged to the memory account.
	maxPendingRows  = 1024
	maxPendingBytes = 64 << 10
)

// A record is a Change. Its tag is:
//
//	| origin 61 bits | effect 2 bits | side 1 bit |
var recordSchema = schema.MustParse("key:binary,row:binary,count:int64,tag:int64")

// Spool groups changes by key. It keeps their order within a key, and spills to disk. Only the distinct rows of a single
// key must fit into memory. A spool is not safe for concurrent use.
type Spool struct {
	ctx          *operator.Context
	records      *spill.Buffer
	pending      *frame.Builder
	pendingBytes int
	sequence     hashkey.Sequence
}

// New returns an empty spool, which the caller must close. It uses the memory account, the spill directory and the
// lifetime of ctx.
func New(ctx *operator.Context) *Spool {
	return &Spool{ctx: ctx, records: spill.NewBuffer(ctx, recordSchema), pending: frame.NewBuilder(recordSchema)}
}

// Add copies a change.
func (s *Spool) Add(c Change) error {
	s.pending.Column(0).AppendBytes(c.Key)
	s.pending.Column(1).AppendBytes(c.Row)
	s.pending.Column(2).AppendInt64(c.Count)
	s.pending.Column(3).AppendInt64(c.Origin<<3 | int64(c.Effect)<<1 | int64(c.Side))
	if s.pendingBytes += len(c.Key) + len(c.Row); s.pending.Rows() < maxPendingRows && s.pendingBytes < maxPendingBytes {
		return nil
	}
	return s.flush()
}

func changeAt(b *batch.Batch, i int) Change {
	tag := b.Columns[3].IntAt(i)
	return Change{
		Key: b.Columns[0].BytesAt(i), Row: b.Columns[1].BytesAt(i), Count: b.Columns[2].IntAt(i),
		Origin: tag >> 3, Effect: Effect(tag >> 1 & 3), Side: Side(tag & 1),
	}
}

func (s *Spool) flush() error {
	rows := s.pending.Rows()
	if rows == 0 {
		return nil
	}
	defer s.pending.Reset()
	s.pendingBytes = 0
	return s.records.Append(s.pending.Columns(), s.sequence.First(rows))
}

// Each consumes the spool, and visits the group of each key in no particular order.
func (s *Spool) Each(visit func(*Group) error) error {
	if err := s.flush(); err != nil {
		return err
	}
	return s.partition(s.records, 0, math.MaxInt, visit)
}

// Close discards all changes. It can be called more than once.
func (s *Spool) Close() { s.records.Close() }

func (s *Spool) partition(records *spill.Buffer, depth, parentRows int, visit func(*Group) error) error {
	select {
	case <-s.ctx.Ending():
		return context.Cause(s.ctx.Lifetime)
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

func (s *Spool) group(records *spill.Buffer, visit func(*Group) error) error {
	var groups []*Group
	var used, reserved int64
	defer func() { s.ctx.Memory.Release(reserved) }()
	byKey := map[string]*Group{}
	err := records.Drain(func(b *batch.Batch) error {
		for i := range b.Len() {
			c := changeAt(b, i)
			g := byKey[string(c.Key)]
			if g == nil {
				g = &Group{Key: string(c.Key), origin: c.Origin}
				byKey[g.Key], groups, used = g, append(groups, g), used+int64(len(c.Key))+entryBytes
			}
			used += g.apply(&c)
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

// Package pairs builds the output of a join from row numbers.
package pairs

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// Builder collects pairs of rows. It copies their values column by column, directly into the memory of the output batch.
type Builder struct {
	rows    [2][]int32
	out     *schema.Schema
	sides   [2]*schema.Schema
	encoder frame.Encoder
	columns []frame.Column
}

// NewBuilder returns a builder for an output that starts with the given number of left columns.
func NewBuilder(out *schema.Schema, left int) (*Builder, error) {
	b := &Builder{out: out, columns: make([]frame.Column, len(out.Fields))}
	for side, fields := range [2][]schema.Field{out.Fields[:left], out.Fields[left:]} {
		var err error
		if b.sides[side], err = schema.New(fields...); err != nil {
			return nil, fmt.Errorf("split the columns of a join: %w", err)
		}
	}
	return b, nil
}

// Len returns the number of pairs.
func (b *Builder) Len() int { return len(b.rows[0]) }

// Add adds a row of one side with a row of the other side.
func (b *Builder) Add(side int, row, partner int32) {
	b.rows[side] = append(b.rows[side], row)
	b.rows[1-side] = append(b.rows[1-side], partner)
}

// AddAll adds several rows of one side with the same partner.
func (b *Builder) AddAll(side int, rows []int32, partner int32) {
	partners := b.rows[1-side]
	for range rows {
		partners = append(partners, partner)
	}
	b.rows[side], b.rows[1-side] = append(b.rows[side], rows...), partners
}

// Finish returns the pairs as inserts without event times, and removes them from the builder.
func (b *Builder) Finish(inputs [2][]frame.Column) (*batch.Batch, error) {
	defer clear(b.columns) // the batch owns their children
	out, n, rest := batch.New(b.out), b.Len(), b.columns
	for side, s := range b.sides {
		block := batch.NewBuffer(b.encoder.Size(s, inputs[side], b.rows[side], n))
		out.Keep(block)
		b.encoder.Put(block.Bytes, s, inputs[side], b.rows[side], n)
		if _, err := frame.DecodeInto(s, block.Bytes, rest[:len(s.Fields)]); err != nil {
			out.Release()
			return nil, fmt.Errorf("build the output of a join: %w", err)
		}
		b.rows[side], rest = b.rows[side][:0], rest[len(s.Fields):]
	}
	out.SetColumns(b.columns, n)
	times := out.MakeTimes()
	for i := range times {
		times[i] = batch.NoTime
	}
	return out, nil
}

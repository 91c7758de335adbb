package spill

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
)

// Fanout is the number of partitions into which rows are split at a time.
const Fanout = 16

// Partitions splits rows into files by the hash of their key. Rows with equal keys keep their order.
type Partitions struct {
	Buffers [Fanout]*Buffer

	key   *hashkey.Key
	depth int
	rows  [Fanout][]int32
}

// NewPartitions returns empty partitions, which the caller must close. Each depth of a recursion splits keys differently.
func NewPartitions(ctx *operator.Context, s *schema.Schema, key *hashkey.Key, depth int) *Partitions {
	p := &Partitions{key: key, depth: depth}
	for i := range p.Buffers {
		p.Buffers[i] = NewBuffer(ctx, s)
		p.Buffers[i].spilled = true
	}
	return p
}

// Append copies the listed rows to their partitions.
func (p *Partitions) Append(columns []frame.Column, rows []int32) error {
	for i := range p.rows {
		p.rows[i] = p.rows[i][:0]
	}
	for i, hash := range p.key.Hash(columns, rows) {
		to := hashkey.Mix(hash+uint64(p.depth)) % Fanout
		p.rows[to] = append(p.rows[to], rows[i])
	}
	for i, b := range p.Buffers {
		if err := b.Append(columns, p.rows[i]); err != nil {
			return err
		}
	}
	return nil
}

// Close discards all rows. It can be called more than once, and on nil.
func (p *Partitions) Close() {
	if p == nil {
		return
	}
	for _, b := range p.Buffers {
		b.Close()
	}
}

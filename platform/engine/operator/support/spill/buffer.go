// Package spill stores the rows of batch operators as column blocks: in memory while the operator's account grants it,
// and otherwise in temporary files.
package spill

import (
	"fmt"
	"os"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
)

// Small appends are combined until a block has this many rows or bytes.
const (
	blockRows  = 1024
	blockBytes = 64 << 10
)

// Buffer is a sequence of rows. Once it has spilled, all of its blocks are in one file.
type Buffer struct {
	ctx     *operator.Context
	schema  *schema.Schema
	encoder frame.Encoder
	pending *frame.Builder // rows that do not fill a block yet
	blocks  []block
	size    Size

	spilled  bool
	file     *os.File // created for the first spilled block
	fileSize int64
}

type block struct {
	rows, bytes int
	batch       *batch.Batch // nil if the block is in the file
	memory      *batch.Buffer
	offset      int64
}

// Size is the amount of data in a range of blocks.
type Size struct{ Rows, Bytes int }

// NewBuffer returns an empty buffer, which the caller must close.
func NewBuffer(ctx *operator.Context, s *schema.Schema) *Buffer {
	return &Buffer{ctx: ctx, schema: s, pending: frame.NewBuilder(s)}
}

// Append copies the listed rows.
func (b *Buffer) Append(columns []frame.Column, rows []int32) error {
	if len(rows) >= blockRows && b.pending.Rows() == 0 {
		if dense(rows) {
			return b.addBlock(columns, nil, len(rows))
		}
		return b.addBlock(columns, rows, len(rows))
	}
	for i := range columns {
		b.pending.Column(i).AppendRows(&columns[i], rows)
	}
	if b.pending.Rows() >= blockRows || Bytes(b.pending.Columns()) >= blockBytes {
		return b.Flush()
	}
	return nil
}

// dense reports whether rows are 0, 1, 2 and so on.
func dense(rows []int32) bool {
	for i, r := range rows {
		if int(r) != i {
			return false
		}
	}
	return true
}

// Bytes returns the size of columns.
func Bytes(columns []frame.Column) int {
	size := 0
	for i := range columns {
		size += columns[i].Size()
	}
	return size
}

// Flush completes the last block. Only complete blocks are counted and can be read.
func (b *Buffer) Flush() error {
	n := b.pending.Rows()
	if n == 0 {
		return nil
	}
	defer b.pending.Reset()
	return b.addBlock(b.pending.Columns(), nil, n)
}

func (b *Buffer) addBlock(columns []frame.Column, sel []int32, rows int) error {
	memory := batch.NewBuffer(b.encoder.Size(b.schema, columns, sel, rows))
	b.encoder.Put(memory.Bytes, b.schema, columns, sel, rows)
	next := block{rows: rows, bytes: len(memory.Bytes), batch: batch.NewLongLived(b.schema), memory: memory}
	next.batch.SetBlock(memory, rows)
	b.blocks = append(b.blocks, next)
	b.size.Rows += rows
	b.size.Bytes += next.bytes
	b.ctx.Memory.Charge(int64(cap(memory.Bytes)))
	switch {
	case b.spilled:
		return b.write(&b.blocks[len(b.blocks)-1])
	case b.ctx.Memory.ShouldSpill():
		return b.Spill()
	}
	return nil
}

// Spill moves all blocks to the file, including those that are appended later.
func (b *Buffer) Spill() error {
	b.spilled = true
	for i := range b.blocks {
		if err := b.write(&b.blocks[i]); err != nil {
			return err
		}
	}
	return nil
}

func (b *Buffer) write(k *block) (err error) {
	if k.batch == nil {
		return nil
	}
	if b.file == nil {
		if b.file, err = b.ctx.CreateSpillFile(); err != nil {
			return err
		}
	}
	if _, err := b.file.WriteAt(k.memory.Bytes, b.fileSize); err != nil {
		return fmt.Errorf("cannot write to a spill file: %w", err)
	}
	k.offset = b.fileSize
	b.fileSize += int64(k.bytes)
	b.release(k)
	return nil
}

func (b *Buffer) release(k *block) {
	if k.batch != nil {
		b.ctx.Memory.Release(int64(cap(k.memory.Bytes)))
		k.batch.Release()
		k.batch, k.memory = nil, nil
	}
}

// Size returns the size of all complete blocks.
func (b *Buffer) Size() Size { return b.size }

// Blocks returns the number of complete blocks.
func (b *Buffer) Blocks() int { return len(b.blocks) }

// BlockSize returns the size of a block.
func (b *Buffer) BlockSize(i int) Size { return Size{b.blocks[i].rows, b.blocks[i].bytes} }

// Visit calls visit with a block. The batch has no selection, and visit must retain it to keep it.
func (b *Buffer) Visit(i int, visit func(*batch.Batch) error) error {
	k := &b.blocks[i]
	if k.batch != nil {
		return visit(k.batch)
	}
	memory, read := batch.NewBuffer(k.bytes), batch.New(b.schema)
	defer read.Release()
	if _, err := b.file.ReadAt(memory.Bytes, k.offset); err != nil {
		memory.Release()
		return fmt.Errorf("cannot read a spill file: %w", err)
	}
	if err := read.DecodeBlock(memory, k.rows); err != nil {
		return fmt.Errorf("cannot read a spill file: %w", err)
	}
	return visit(read)
}

// Consume is Visit for a block that is not read again. It frees the block's memory.
func (b *Buffer) Consume(i int, visit func(*batch.Batch) error) error {
	defer b.release(&b.blocks[i])
	return b.Visit(i, visit)
}

// Drain consumes all rows in order and closes the buffer.
func (b *Buffer) Drain(visit func(*batch.Batch) error) error {
	defer b.Close()
	if err := b.Flush(); err != nil {
		return err
	}
	for i := range b.blocks {
		if err := b.Consume(i, visit); err != nil {
			return err
		}
	}
	return nil
}

// Close discards all rows. It can be called more than once, and on a nil buffer.
func (b *Buffer) Close() {
	if b == nil {
		return
	}
	for i := range b.blocks {
		b.release(&b.blocks[i])
	}
	if b.file != nil {
		_ = b.file.Close() // the file is unlinked, and its content is no longer required
	}
	*b = *NewBuffer(b.ctx, b.schema)
}

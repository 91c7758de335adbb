package verify

import (
	"errors"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/service/spool"
)

var errUnmatchedRetraction = errors.New("the input retracts a row that it does not contain, so its current rows are undefined")

// consumer is an operator without output. The function takes ownership of each batch.
type consumer struct {
	operator.Stateless
	consume func(*batch.Batch) error
}

func (*consumer) Open(*operator.Context) error           { return nil }
func (c *consumer) Process(_ int, b *batch.Batch) error  { return c.consume(b) }
func (*consumer) Watermark(int, element.Watermark) error { return nil }

// fold is an operator that turns a changelog into its current rows, which it emits at the end of the input.
type fold struct {
	operator.Stateless
	spool *packedSpool
	out   *batch.Builder
	ended *element.Watermark
}

func (f *fold) Open(ctx *operator.Context) error {
	f.Output, f.out = ctx.Output, batch.NewBuilder(ctx.Inputs[0])
	return nil
}

func (f *fold) Process(_ int, b *batch.Batch) error { return f.spool.add(b, expected, 0) }

// Watermark holds the watermark back until the rows have been emitted.
func (f *fold) Watermark(_ int, w element.Watermark) error {
	f.ended = &w
	return nil
}

func (f *fold) EndOfInput(int) error {
	err := f.spool.Each(func(g *spool.Group) error {
		for row, count := range g.Rows[expected].All {
			if count < 0 {
				return errUnmatchedRetraction
			}
			for range count {
				if err := f.spool.rows.unpack([]byte(row), f.out); err != nil {
					return err
				}
				if err := flushIfFull(f.Output, f.out); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err == nil {
		err = operator.Flush(f.Output, f.out)
	}
	if err != nil || f.ended == nil {
		return err
	}
	return f.Output.Watermark(*f.ended)
}

func flushIfFull(to operator.Output, rows *batch.Builder) error {
	if rows.Len() < batchRows && rows.Rows.Size() < batchBytes {
		return nil
	}
	return operator.Flush(to, rows)
}

// gate is an operator that keeps the watermark from passing the one that the next operator had at the checkpoint.
type gate struct {
	operator.Stateless
	limit    int64
	finished bool
}

func (g *gate) Open(ctx *operator.Context) error {
	g.Output = ctx.Output
	return nil
}

func (g *gate) Process(_ int, b *batch.Batch) error { return g.Output.Emit(0, b) }

func (g *gate) Watermark(_ int, w element.Watermark) error {
	if g.finished {
		return nil
	}
	if g.finished = w.Status == element.Finished; !g.finished {
		w = element.Watermark{Time: min(w.Time, g.limit), Status: element.Active}
	}
	return g.Output.Watermark(w)
}

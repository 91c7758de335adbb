package calc

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// Process emits the batch with the computed columns. It evaluates as many rows at a time as have results of up to
// expr.MaxBatchBytes.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	defer o.program.Release()
	for from := 0; from < b.Len(); {
		select {
		case <-o.ctx.Ending():
			return context.Canceled
		default:
		}
		rows, limit := b.Len()-from, expr.MaxBatchBytes
		if o.sliceRows > 0 {
			rows = min(rows, o.sliceRows)
		}
		part := o.slice(b, from, rows)
		if part.Physical() == 1 {
			limit = expr.MaxRowBytes
		}
		err := o.process(part, limit)
		size, tooLarge := errors.AsType[*expr.SizeError](err)
		switch {
		case err == nil:
			if rows == o.sliceRows && o.program.Spent() < expr.MaxBatchBytes/4 {
				if o.sliceRows *= 2; o.sliceRows > batch.MaxRows {
					o.sliceRows = 0
				}
			}
		case !tooLarge:
			return err
		case limit == expr.MaxBatchBytes:
			o.sliceRows = max(1, rows/4)
			continue
		case size.Memory != nil:
			return size.Memory
		default:
			if err := o.ctx.Refuse(size.Error(), b, b.Row(from)); err != nil {
				return err
			}
		}
		from += rows
	}
	return nil
}

// slice returns a reference to some rows of b. It copies them, because expressions load all physical rows of a column.
func (o *Operator) slice(b *batch.Batch, from, rows int) *batch.Batch {
	if rows == b.Len() && (o.sliceRows == 0 || b.Physical() <= o.sliceRows) {
		return b.Retain()
	}
	v := b.Retain().View()
	defer v.Release()
	for i := range v.Select(rows) {
		v.Sel[i] = int32(b.Row(from + i))
	}
	return v.Clone()
}

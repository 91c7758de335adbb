package protobuf

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
)

// canFail reports whether some values of the columns cannot be encoded.
func canFail(fields []writing) bool {
	return slices.ContainsFunc(fields, func(w writing) bool { return w.do == converted || w.nullElements || canFail(w.parts) })
}

// checkValues returns an error if a value does not fit its field.
func (e *Encoder) checkValues(fields []writing, cols []frame.Column, row int) (err error) {
	for i := 0; i < len(fields) && err == nil; i++ {
		if c := &cols[fields[i].column]; !c.Null(row) {
			err = e.checkValue(&fields[i], c, row)
		}
	}
	return err
}

func (e *Encoder) checkValue(w *writing, c *frame.Column, row int) (err error) {
	switch w.do {
	case converted:
		if e.scratch, err = w.encode(e.scratch[:0], c, row); err != nil {
			return fmt.Errorf("column %q: %w", w.path, err)
		}
	case wrapped:
		return e.checkValue(&w.parts[0], c, row)
	case inner:
		return e.checkValues(w.parts, c.Children, row)
	case mapping:
		for i, to := c.Span(row); i < to && err == nil; i++ {
			err = e.checkValues(w.parts, c.Children[0].Children, i)
		}
	case repeated:
		for i, to := c.Span(row); i < to && err == nil; i++ {
			if c.Children[0].Null(i) {
				return fmt.Errorf("column %q: a repeated field cannot contain nulls", w.path)
			}
			err = e.checkValue(&w.parts[0], &c.Children[0], i)
		}
	}
	return err
}

package avro

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
)

// Check implements format.Checker.
func (e *Encoder) Check(cols []frame.Column, row int) error {
	if !e.canFail {
		return nil
	}
	return e.root.checkFields(cols, row)
}

// canFail reports whether some values of the column cannot be encoded.
func (w *writing) canFail() bool {
	return w.do == enum || w.do == fixed || w.do == union || w.do == oneBranch || slices.ContainsFunc(w.parts, func(p writing) bool { return p.canFail() })
}

func (w *writing) checkFields(cols []frame.Column, row int) (err error) {
	if w.do == union {
		return w.checkUnionRow(cols, row)
	}
	for i := 0; i < len(w.parts) && err == nil; i++ {
		if p := &w.parts[i]; p.column >= 0 {
			err = p.check(&cols[p.column], row)
		}
	}
	return err
}

func (w *writing) check(c *frame.Column, row int) (err error) {
	if c.Null(row) {
		if w.do == union || w.do == oneBranch {
			return w.checkNoBranch()
		}
		return nil
	}
	switch w.do {
	case enum:
		if _, ok := w.symbols[string(c.BytesAt(row))]; !ok {
			return fmt.Errorf("column %q: %.40q is not a symbol of the Avro enum %s (%.200s)", w.path, c.BytesAt(row), w.typ.Name, strings.Join(w.typ.Symbols, ", "))
		}
	case fixed:
		if size := len(c.BytesAt(row)); size != w.typ.Size {
			return fmt.Errorf("column %q has %d bytes, but the Avro type %s requires %d", w.path, size, w.typ.Name, w.typ.Size)
		}
	case oneBranch:
		return w.parts[0].check(c, row)
	case record, union:
		return w.checkFields(c.Children, row)
	case list, mapping:
		values := &c.Children[0]
		if w.do == mapping {
			values = &values.Children[1]
		}
		for i, to := c.Span(row); i < to && err == nil; i++ {
			err = w.parts[0].check(values, i)
		}
	}
	return err
}

package protobuf

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
)

// Check implements format.Checker.
func (e *Encoder) Check(cols []frame.Column, row int) error {
	if e.canFail {
		if err := e.checkValues(e.fields, cols, row); err != nil {
			return err
		}
	}
	if !e.strict {
		return nil
	}
	return checkFields(e.fields, cols, row)
}

// checkFields returns an error if a reader would find a value in a field whose column is NULL, or the reverse.
func checkFields(fields []writing, cols []frame.Column, row int) error {
	for i := range fields {
		w := &fields[i]
		c := &cols[w.column]
		if c.Null(row) {
			if !w.presence {
				return w.nullError()
			}
			continue
		}
		for j := 0; j < i && w.oneof != nil; j++ {
			if other := &fields[j]; other.oneof == w.oneof && !cols[other.column].Null(row) {
				return fmt.Errorf("columns %q and %q both have a value, but the Protobuf oneof %s holds only one", other.path, w.path, w.oneof.Name())
			}
		}
		if err := w.checkParts(c, row); err != nil {
			return err
		}
	}
	return nil
}

// checkParts applies checkFields to the messages in a value.
func (w *writing) checkParts(c *frame.Column, row int) error {
	if w.do == inner {
		return checkFields(w.parts, c.Children, row)
	}
	if w.do != repeated && w.do != mapping {
		return nil
	}
	part, values := &w.parts[len(w.parts)-1], &c.Children[0]
	if w.do == mapping {
		values = &values.Children[1]
	}
	from, to := c.Span(row)
	for i := from; i < to; i++ {
		if values.Null(i) { // a map entry without a value has the default, even if that is a message
			return part.nullError()
		}
		if err := part.checkParts(values, i); err != nil {
			return err
		}
	}
	return nil
}

func (w *writing) nullError() error {
	return fmt.Errorf("column %q is NULL, but its Protobuf field would be read as zero or empty; replace NULL with COALESCE, or declare a singular field optional", w.path)
}

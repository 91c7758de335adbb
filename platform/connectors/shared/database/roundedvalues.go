package database

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/format/typed"
)

// ExactNumbersField is the option that rejects the values which a column would round. ExactKeysField applies to the key instead.
var ExactNumbersField = connector.Field{Name: "exact_numbers", Type: connector.Flag, Role: connector.RoleEncoding, Safeguard: true,
	Doc: "A row becomes a dead letter if the table would round one of its numbers. To round them in the query instead, declare the sink's " +
		"columns with the table's precision. In MySQL, this also applies to a short YEAR, and to a number that is not a label of its ENUM or SET."}

// ErrChangedValue is the reason for such a rejection.
var ErrChangedValue = errors.New("change the column's type, convert the value in the query, or set exact_numbers to false")

// RecheckInterval limits how often such rejections make a sink check whether the table was altered.
const RecheckInterval = time.Second

// ExactColumns are the columns of a sink that must not round its values.
type ExactColumns struct{ keys, others []Precision }

// Add adds a column, unless it stores all values of the input's type. Outside the key, the precision of a time column selects its
// digits as in a source, so that a DATETIME accepts the current time.
func (e *ExactColumns) Add(p Precision, t *schema.Type, isKey bool) {
	for t.Kind == schema.List {
		t = t.Elem
	}
	switch {
	case !p.canRound(t):
	case isKey:
		e.keys = append(e.keys, p)
	case !p.IsTime:
		e.others = append(e.others, p)
	}
}

// Check returns ErrRoundedKey or ErrChangedValue if an upsert would be rounded. Otherwise it removes the deletes of keys that
// would be rounded, which were never written.
func (e *ExactColumns) Check(b *batch.Batch, upserts, deletes []int32) (remainingDeletes []int32, _ error) {
	var text []byte
	for i, p := range slices.Concat(e.keys, e.others) {
		rounds := func(row int32) bool { return p.roundsValue(&b.Columns[p.Column], int(row), &text) }
		switch name, isKey, found := b.Schema.Fields[p.Column].Name, i < len(e.keys), slices.ContainsFunc(upserts, rounds); {
		case found && isKey:
			return nil, fmt.Errorf("key column %s: %w, %w", name, InvalidValue(text, "would be rounded"), ErrRoundedKey)
		case found:
			return nil, fmt.Errorf("column %s: %w; %w", name, InvalidValue(text, "would be rounded"), ErrChangedValue)
		case isKey:
			deletes = slices.DeleteFunc(deletes, rounds)
		}
	}
	return deletes, nil
}

// roundsValue reports whether the column would round a value or an element of it, whose text is then in the buffer.
func (p Precision) roundsValue(c *frame.Column, row int, text *[]byte) bool {
	switch {
	case c.Null(row):
		return false
	case c.Type.Kind == schema.List:
		for at, end := c.Span(row); at < end; at++ {
			if p.roundsValue(&c.Children[0], at, text) {
				return true
			}
		}
		return false
	}
	*text = scalar.AppendText((*text)[:0], c, row)
	switch {
	case c.Type.Kind.Integer() && p.FloatBits == 32:
		return !typed.FitsFloat(c.IntAt(row), schema.Float32)
	case c.Type.Kind.Integer() && p.FloatBits == 64:
		return !typed.FitsFloat(c.IntAt(row), schema.Float64)
	}
	return p.rounds(*text)
}

// IsInexact reports whether an error rejects a row because the table would change one of its values.
func IsInexact(err error) bool {
	return errors.Is(err, ErrChangedValue) || errors.Is(err, ErrRoundedKey) || errors.Is(err, errKeySpelling)
}

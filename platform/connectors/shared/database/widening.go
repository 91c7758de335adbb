package database

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// FailOnOverflowField is the option that keeps a CDC source from skipping the changes of a widened column.
var FailOnOverflowField = connector.Field{Name: connector.FailOnOverflow, Type: connector.Flag, Role: connector.RoleTuning,
	Doc: "If set, a number that does not fit its column fails the pipeline instead of becoming a dead letter. Weir sets this option when it infers the columns."}

// RoundedColumnsField is the option that keeps a pipeline from rounding values for a widened column.
var RoundedColumnsField = connector.Field{Name: connector.RoundedColumns, Type: connector.Text, Role: connector.RoleTuning, Public: true,
	Doc: "The columns whose values the query rounds, separated by semicolons. The pipeline fails if one of them is more precise in the table. Weir sets this option when it infers the columns."}

var errWidened = errors.New("the column was widened; apply the pipeline again with --backfill")

// FailOnOverflow makes the values that do not fit a column fatal, if the column contains numbers.
func (r *RowReader) FailOnOverflow(column int) {
	t := &r.Schema().Fields[column].Type
	for t.Kind == schema.List {
		t = t.Elem
	}
	if t.Kind.Integer() || slices.Contains([]schema.Kind{schema.Bool, schema.Decimal, schema.Float32, schema.Float64}, t.Kind) {
		r.Columns[column] = overflowGuard{r.Columns[column]}
	}
}

// overflowGuard examines values rather than the table's definition, which can be older or newer than a logged change.
type overflowGuard struct{ Decoder }

// Append implements Decoder.
func (g overflowGuard) Append(to *frame.ColumnBuilder, text []byte) error {
	err := g.Decoder.Append(to, text)
	if err == nil || text == nil || slices.Contains([]string{"NaN", "Infinity", "-Infinity"}, string(text)) { // no DECIMAL has these
		return err
	}
	return fmt.Errorf("%w: %w", err, errWidened)
}

// TypeInferrer is a Link that supports RoundedColumnsField.
type TypeInferrer interface {
	// InferType returns the type that inference would have found for a column when rows were last written.
	InferType(f *schema.Field) (schema.Type, error)
}

// noteWidening records whether a link has written rounded values to a column that is more precise.
func (s *Sink) noteWidening(l Link) {
	for i := range s.cfg.Schema.Fields {
		f := &s.cfg.Schema.Fields[i]
		if !slices.Contains(s.cfg.RoundedColumns, f.Name) {
			continue
		}
		if now, err := l.(TypeInferrer).InferType(f); err == nil && morePrecise(now, f.Type) {
			err = connector.Permanentf(errWidened, "values for column %s of %s were rounded to its previous type: %v", f.Name, s.cfg.Table, errWidened)
			s.widened.Store(&err)
		}
	}
}

func morePrecise(now, was schema.Type) bool {
	switch {
	case now.Kind != was.Kind:
		return !now.Kind.Integer() && now.Kind != schema.Float32
	case now.Kind == schema.List:
		return morePrecise(*now.Elem, *was.Elem)
	}
	return now.Scale > was.Scale
}

// ValidateOutput implements connector.SinkHooks.ValidateOutput.
func (s *Sink) ValidateOutput() error {
	if err := s.widened.Load(); err != nil {
		return *err
	}
	return nil
}

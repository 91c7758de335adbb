package iceberg

import (
	"fmt"
	"slices"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// An upsert replaces the whole row, so it would clear the columns that only other engines write.

var protectColumnsField = connector.Field{Name: "protect_columns", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true,
	Automatic: func(s connector.Settings) bool { return s.Has("key") },
	Doc:       "Fail before changing the rows of a file that has values in a column that the sink does not write. If false, upserts set such columns to NULL."}

// checkOmitted returns an error if a transaction replaces rows in a file that has values in a column which it does not write.
func (r *replacement) checkOmitted(p *prepared) error {
	m := r.scan.table
	if p.Input == "" || len(p.Files) == 0 { // it is from an earlier release, or only deletes rows
		return nil
	}
	input, err := schema.Parse(p.Input)
	if err != nil {
		return err
	}
	before, err := m.schema(p.Schema)
	if err != nil {
		return err
	}
	written, types := map[int]bool{}, map[int]typ{}
	noteWritten(input.Fields, columnsOf(before.Fields()), written)
	typesOf(m.columns, types)
	for id, t := range types {
		if !written[id] && len(t.Parts) == 0 && slices.ContainsFunc(r.scan.data, func(f liveFile) bool { return len(p.filter.found[f.FilePath()]) > 0 && mayHaveValues(f, id) }) {
			name, _ := m.CurrentSchema().FindColumnName(id)
			return fmt.Errorf("%w: upserts would clear the values of column %q, which the sink does not write; write the column, drop it from the table, or set %s = false",
				connector.ErrUnpublishable, name, protectColumnsField.Name)
		}
	}
	return nil
}

// noteWritten collects the IDs of the columns that fields are written to, at any depth.
func noteWritten(fields []schema.Field, columns []column, written map[int]bool) {
	for _, f := range fields {
		if c := columnNamed(columns, f.Name); c != nil {
			written[c.ID] = true
			noteWritten(partsOf(&f.Type, c.Type), c.Type.Parts, written)
		}
	}
}

// mayHaveValues reports whether the statistics of a file allow a value other than NULL in a column.
func mayHaveValues(f apache.DataFile, id int) bool {
	if values, counted := f.ValueCounts()[id]; counted {
		return values > f.NullValueCounts()[id]
	}
	_, stored := f.ColumnSizes()[id]
	return stored || len(f.ColumnSizes()) == 0
}

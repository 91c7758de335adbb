package iceberg

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/parquet"
)

// Readers match the columns of a data file by field ID. If a table or a column is dropped and recreated, the names
// get other IDs, and files that were encoded earlier would show their values in the wrong columns or not at all.
// Such files are rewritten when they are published.

// outdated reports whether the files were encoded for field IDs that the table no longer gives to the same names.
func (p *prepared) outdated(m *metadata) bool {
	switch {
	case p.Columns == "":
		return false
	case p.Table != m.uuid:
		return true
	}
	if _, err := m.spec(p.Spec); err != nil {
		return true
	}
	if p.Schema == m.CurrentSchema().ID {
		return false
	}
	before, err := m.schema(p.Schema)
	return err != nil || reassigned(columnsOf(before.Fields()), m.columns)
}

// reassigned reports whether a column name has different field IDs in two schemas.
func reassigned(before, now []column) bool {
	for _, b := range before {
		for _, n := range now {
			if b.Name == n.Name && (b.ID != n.ID || reassigned(b.Type.Parts, n.Type.Parts)) {
				return true
			}
		}
	}
	return false
}

// checkSchema returns an error if another client has changed the table's schema so that the files no longer fit it, for example
// by dropping one of their columns or by requiring a value that they may lack.
func (p *prepared) checkSchema(m *metadata) error {
	if p.Input == "" || p.Schema == m.CurrentSchema().ID {
		return nil
	}
	input, err := schema.Parse(p.Input)
	before, unknown := m.schema(p.Schema)
	if err = errors.Join(err, unknown); err == nil {
		err = checkWritten(input.Fields, columnsOf(before.Fields()), m.columns, "")
	}
	if err != nil {
		return fmt.Errorf("%w: the table's schema was changed: %w; undo that change and resume the pipeline", connector.ErrUnpublishable, err)
	}
	return nil
}

// checkWritten checks fields that were written with the columns before against the current columns. It matches them by field ID,
// so renames have no effect.
func checkWritten(fields []schema.Field, before, now []column, path string) error {
	written := map[int]bool{}
	for _, f := range fields {
		was := columnNamed(before, f.Name)
		at := slices.IndexFunc(now, func(c column) bool { return was != nil && c.ID == was.ID })
		switch {
		case at < 0:
			return fmt.Errorf("column %q, which the sink writes, was dropped", path+f.Name)
		case now[at].Required && f.Type.Nullable:
			return fmt.Errorf("column %q is now required, but the sink can write NULL", path+now[at].Name)
		}
		written[was.ID] = true
		if err := checkWritten(partsOf(&f.Type, was.Type), was.Type.Parts, now[at].Type.Parts, path+f.Name+"."); err != nil {
			return err
		}
	}
	for _, c := range now {
		if c.Required && !written[c.ID] {
			return fmt.Errorf("column %q is now required, but the sink does not write it", path+c.Name)
		}
	}
	return nil
}

// rewrite encodes the rows of the files for the table's current schema and partition spec. It updates p and returns
// the new contents.
func (p *prepared) rewrite(contents [][]byte, m *metadata) ([][]byte, error) {
	columns, err := schema.Parse(p.Columns)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	}
	target, err := planOf(columns, m)
	if err != nil {
		return nil, fmt.Errorf("%w: the table or one of its columns was dropped and recreated, and the pending rows no longer match its schema: %w", connector.ErrUnpublishable, err)
	}
	var rows []byte
	for _, content := range contents {
		if rows, err = appendRows(rows, content, columns); err != nil {
			return nil, fmt.Errorf("%w: cannot read a pending data file: %w", connector.ErrUnpublishable, err)
		}
	}
	target.of.Key, target.of.Keys, target.of.Input = p.Key, p.Keys, p.Input
	*p = target.of
	p.Files, contents, err = target.files(rows)
	return contents, err
}

// appendRows decodes a Parquet file into a row buffer.
func appendRows(rows, file []byte, columns *schema.Schema) ([]byte, error) {
	table, err := parquet.ReadTable(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	reader, err := table.Rows(columns, format.Options{}, format.Place{})
	if err != nil {
		return nil, err
	}
	var bad error
	for builder := batch.NewBuilder(columns); err == nil && bad == nil; {
		err = reader.Read(builder, readRows, func(row format.BadRow) { bad = row.Why })
		if builder.Len() > 0 {
			b := builder.Finish("", 0)
			rows = rowbuffer.Append(rows, b)
			b.Release()
		}
	}
	if bad != nil || !errors.Is(err, io.EOF) {
		return nil, errors.Join(bad, err)
	}
	return rows, nil
}

// followTable switches the writer to the table for which files were last rewritten, so that later files need no rewrite.
func (w *writer) followTable() {
	if m := w.sink.changed.Load(); m != nil && m != w.table {
		if p, err := planOf(w.plan.rows, m); err == nil { // otherwise Publish reports the mismatch
			w.table, w.plan = m, p
		}
	}
}

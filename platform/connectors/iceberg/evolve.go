package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// newSchema returns the schema of a new table. Iceberg allows only required columns that are not floating-point numbers
// as identifier fields, so any other key is not recorded.
func newSchema(rows *schema.Schema, key, optional []string) *apache.Schema {
	fields := newFields(rows.Fields, new(int))
	for i := range fields {
		fields[i].Required = fields[i].Required && !slices.Contains(optional, fields[i].Name)
	}
	columns, identifiers := columnsOf(fields), []int{}
	for _, name := range key {
		c := columnNamed(columns, name)
		if c == nil || !c.Required || c.Type.floating() {
			return apache.NewSchema(0, fields...)
		}
		identifiers = append(identifiers, c.ID)
	}
	return apache.NewSchemaWithIdentifiers(0, identifiers, fields...)
}

// identifierNames returns the names of the table's identifier fields.
func (m *metadata) identifierNames() (names []string) {
	for _, id := range m.CurrentSchema().IdentifierFieldIDs {
		name, _ := m.CurrentSchema().FindColumnName(id)
		names = append(names, name)
	}
	return names
}

// checkKey returns an error if a sink and the table's other writers would disagree on which rows replace each other.
func checkKey(m *metadata, key []string) error {
	identifiers := m.identifierNames()
	if len(key) == 0 || len(identifiers) == 0 || slices.Equal(slices.Sorted(slices.Values(key)), slices.Sorted(slices.Values(identifiers))) {
		return nil
	}
	return connector.InvalidConfig(fmt.Errorf("the sink's key is (%s), but the table's identifier fields are (%s); use the same columns, or write to a new table",
		strings.Join(key, ", "), strings.Join(identifiers, ", ")))
}

// addMissing calls add for each field that the columns lack, at any depth.
func addMissing(columns []column, fields []schema.Field, parent []string, add func(path []string, t apache.Type)) {
	for _, f := range fields {
		path := append(slices.Clone(parent), f.Name)
		if c := columnNamed(columns, f.Name); c != nil {
			addMissing(c.Type.Parts, partsOf(&f.Type, c.Type), path, add)
			continue
		}
		// Most engines cannot read a table whose column names differ only in case.
		if !slices.ContainsFunc(columns, func(c column) bool { return strings.EqualFold(c.Name, f.Name) }) {
			columns = append(slices.Clip(columns), column{Name: f.Name})
			add(path, newType(&f.Type, new(int)))
		}
	}
}

// checkNotRenamed returns an error if a current column formerly had the name. Adding a column with that name would split
// the values between two columns, and each upsert would clear the renamed one.
func checkNotRenamed(m *metadata, name string) error {
	for _, earlier := range m.Schemas() {
		f, existed := earlier.FindFieldByName(name)
		if current, exists := m.CurrentSchema().FindColumnName(f.ID); existed && exists {
			return connector.InvalidConfig(fmt.Errorf("column %q was renamed to %q in the table; rename it in the sink too, or add a new column %[1]q to the table", name, current))
		}
	}
	return nil
}

// promotes reports whether Iceberg allows widening a column's type to t, and t does not fit otherwise.
func promotes(from typ, t *schema.Type) bool {
	return from.Name == "int" && t.Kind == schema.Int64 || from.Name == "float" && t.Kind == schema.Float64 ||
		from.Name == decimalType && t.Kind == schema.Decimal && t.Scale == from.Scale && t.Precision > from.Precision
}

// evolved returns the change that adds the sink's missing columns as optional columns and promotes narrower columns, and the
// table with the columns that it would then have. The change has no updates if the table already fits.
func (s *Sink) evolved(m *metadata) (c table.TableCommit, after *metadata, err error) {
	if err := checkKey(m, s.cfg.Key); err != nil || !s.cfg.AddColumns {
		return c, m, err
	}
	update, changed := m.transaction().UpdateSchema(true, false), false
	addMissing(m.columns, s.cfg.Schema.Fields, nil, func(path []string, t apache.Type) {
		update, changed = update.AddColumn(path, t, "", false, nil), true
		err = cmp.Or(err, checkNotRenamed(m, strings.Join(path, ".")))
	})
	if err != nil {
		return c, nil, err
	}
	for _, f := range s.cfg.Schema.Fields {
		if c := columnNamed(m.columns, f.Name); c != nil && promotes(c.Type, &f.Type) {
			wider := apache.Optional[apache.Type]{Valid: true, Val: newType(&f.Type, new(int))}
			update, changed = update.UpdateColumn([]string{f.Name}, table.ColumnUpdate{FieldType: wider}), true
		}
	}
	if !changed {
		return c, m, nil
	}
	next, err := update.Apply()
	if err != nil {
		return c, nil, fmt.Errorf("%w: add columns: %w", connector.ErrPermanent, err)
	}
	c.Updates = []table.Update{table.NewAddSchemaUpdate(next), table.NewSetCurrentSchemaUpdate(lastAdded)}
	c.Requirements = []table.Requirement{table.AssertTableUUID(m.TableUUID()), table.AssertCurrentSchemaID(m.CurrentSchema().ID), table.AssertLastAssignedFieldID(m.LastColumnID())}
	after = new(*m)
	after.columns = columnsOf(next.Fields())
	return c, after, nil
}

// createTable creates the table with the sink's columns, and loads it.
func (s *Sink) createTable(ctx context.Context) (*metadata, error) {
	columns := newSchema(s.cfg.Schema, s.cfg.Key, s.cfg.Optional)
	spec, err := newSpec(s.cfg.Parts, columns)
	if err == nil {
		err = s.catalog.create(ctx, columns, spec)
	}
	if err != nil {
		return nil, err
	}
	return s.catalog.load(ctx)
}

// prepareTable creates the table or adds columns to it if necessary, and returns it with the plan for the sink's rows.
func (s *Sink) prepareTable(ctx context.Context) (*metadata, *plan, error) {
	for range mostTries {
		m, err := s.catalog.load(ctx)
		if errors.Is(err, errNoTable) {
			m, err = s.createTable(ctx)
		}
		if err != nil {
			return nil, nil, err
		}
		c, after, err := s.evolved(m)
		if err != nil {
			return nil, nil, err
		}
		p, err := planOf(s.cfg.Schema, after) // the table is not changed for rows that would not fit anyway
		if err != nil || len(c.Updates) == 0 {
			return m, p, err
		}
		if err := s.catalog.commit(ctx, m, c); err != nil && !errors.Is(err, errConflict) {
			return nil, nil, fmt.Errorf("add columns: %w", err)
		}
	}
	return nil, nil, fmt.Errorf("add columns: %w", errConflict)
}

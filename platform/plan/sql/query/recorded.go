package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// Records connects the binder with the columns that definitions have recorded. A view of nil means the other queries of the script.
type Records interface {
	// Recorded returns the columns that a table had when a definition was created, if the definition has recorded them.
	Recorded(view *syntax.CreateView, table string) (columns []string, ok bool)
	// Vanished reports whether the table that a view has recorded is gone, so that its name now refers to an undeclared topic.
	Vanished(view *syntax.CreateView, table string) bool
	// Read receives the columns that a definition sees in a table.
	Read(view *syntax.CreateView, table string, columns []string)
}

// asRecorded presents a table or view with the columns that the current definition has recorded. The expansion of *, a natural
// join and an unqualified name therefore keep their meaning if columns are added or reordered.
func (b *Binder) asRecorded(t *syntax.TableName, r *Relation, outer *scope) (*Relation, *scope) {
	if b.Records == nil {
		return b.renamed(t, r, t.As, t.Columns, t.ShortName(), outer)
	}
	name := t.Parts[len(t.Parts)-1]
	seen, changed := b.recordedColumns(name, r.Visible())
	b.Records.Read(b.View, name.Text, namesOf(seen))
	onlyByName := b.lookingUp && len(t.Columns) == 0 // the join requires the table itself
	if changed && !onlyByName {
		r = b.showOnly(r, seen)
	}
	r, names := b.renamed(t, r, t.As, t.Columns, t.ShortName(), outer)
	if changed && onlyByName {
		names.tables[0].columns = seen
	}
	return r, names
}

// recordedColumns returns the columns of a table that the current definition may see, and whether they differ from all.
func (b *Binder) recordedColumns(table syntax.Name, all []Column) (seen []Column, changed bool) {
	if b.View != nil && b.Records.Vanished(b.View, table.Text) {
		fail(table, "create it again, or replace the view with CREATE OR REPLACE", "table or view %s no longer exists", table.Text)
	}
	recorded, ok := b.Records.Recorded(b.View, table.Text)
	names := namesOf(all)
	if !ok || slices.Equal(recorded, names) {
		return all, false
	}
	use, rest := b.columnUse(), slices.Clone(all)
	for _, name := range use.Filter(table.Text, recorded) {
		at := slices.IndexFunc(rest, func(c Column) bool { return c.Name == name })
		if at < 0 {
			fail(table, "replace the definition with CREATE OR REPLACE", "column %s of %s no longer exists", name, table.Text)
		}
		seen, rest = append(seen, rest[at]), slices.Delete(rest, at, at+1)
	}
	if !use.Whole(table.Text) && len(use.Filter(table.Text, names)) == len(seen) {
		return all, false
	}
	return seen, true
}

// columnUse analyzes the current definition once.
func (b *Binder) columnUse() *syntax.ColumnUse {
	q := b.root
	if b.View != nil {
		q = b.View.Query
	}
	if b.uses == nil {
		b.uses = map[*syntax.Query]*syntax.ColumnUse{}
	}
	if b.uses[q] == nil {
		b.uses[q] = syntax.UseOf(q)
	}
	return b.uses[q]
}

// showOnly moves some columns to the front, and hides the others, which can still be keys or time attributes.
func (b *Binder) showOnly(r *Relation, shown []Column) *Relation {
	columns := slices.Clone(shown)
	for _, c := range r.Columns {
		if !slices.ContainsFunc(shown, func(s Column) bool { return s.ID == c.ID }) {
			c.Name = ""
			columns = append(columns, c)
		}
	}
	values := make([]*expr.Node, len(columns))
	for i := range columns {
		values[i] = columns[i].node()
	}
	return b.calc(r, nil, columns, values)
}

func namesOf(columns []Column) []string {
	names := make([]string, len(columns))
	for i := range columns {
		names[i] = columns[i].Name
	}
	return names
}

// literalZone returns the time zone that the current view has recorded, or an empty string.
func (b *Binder) literalZone() string {
	if b.View == nil {
		return ""
	}
	zone, _ := b.View.Option(syntax.ZoneOption)
	return zone.Value
}

package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// ColumnRecords contains the columns that the definitions of a script have seen, by table.
type ColumnRecords struct {
	// Views contains the columns that each plain view can depend on, by the view's name.
	Views map[string]map[string][]string
	// Reads contains the columns of all queries without records of their own. Writes contains the columns of INSERT statements
	// without a column list.
	Reads, Writes map[string][]string
}

// NewColumnRecords returns empty records, for Observer.Columns.
func NewColumnRecords() *ColumnRecords {
	return &ColumnRecords{Views: map[string]map[string][]string{}, Reads: map[string][]string{}, Writes: map[string][]string{}}
}

// findRecords collects the settings that record columns. They apply to the whole script, because they are appended to it.
func (r *reader) findRecords(statements []syntax.Statement) {
	r.records = map[string][]string{}
	for _, s := range statements {
		if set, ok := s.(*syntax.Set); ok && set.Option.IsRecord() {
			r.records[set.Option.Key], _ = set.Option.Columns() // set reports the error
		}
	}
}

func checkRecord(o syntax.Option) *syntax.Error {
	if _, err := o.Columns(); err != nil {
		return refuse(o, "remove the option; Weir sets it", "invalid value for %s: expected a JSON array of column names", o.Key)
	}
	return nil
}

// checkViewOptions validates the options of a plain view.
func checkViewOptions(v *syntax.CreateView) *syntax.Error {
	for _, o := range v.Options {
		switch {
		case o.IsRecord():
			if err := checkRecord(o); err != nil {
				return err
			}
		case o.Key != syntax.ZoneOption:
			return refuse(o, "remove the option, or use CREATE MATERIALIZED VIEW", "option '%s' is not supported for a view", o.Key)
		default:
			if hint := settings[zoneOption](&options{}, o.Value); hint != "" {
				return refuse(o, hint, "invalid value '%s' for %s", o.Value, o.Key)
			}
		}
	}
	return nil
}

// Recorded implements query.Records.
func (r *reader) Recorded(view *syntax.CreateView, table string) ([]string, bool) {
	if view == nil || !slices.ContainsFunc(view.Options, syntax.Option.IsRecord) {
		columns, ok := r.records[syntax.ReadsPrefix+table]
		return columns, ok
	}
	o, _ := view.Option(syntax.ReadsPrefix + table)
	columns, err := o.Columns()
	return columns, err == nil
}

// Vanished implements query.Records.
func (r *reader) Vanished(view *syntax.CreateView, table string) bool {
	_, recorded := view.Option(syntax.ReadsPrefix + table)
	return recorded && r.isUndeclaredTopic(table)
}

func (r *reader) isUndeclaredTopic(name string) bool {
	t := r.tables[name]
	return r.views[name] == nil && t != nil && t.definition == nil && t.kept == ""
}

// Read implements query.Records.
func (r *reader) Read(view *syntax.CreateView, table string, columns []string) {
	out := r.options.observer.Columns
	if out == nil || r.isUndeclaredTopic(table) {
		return // the columns of an undeclared topic come from a sample
	}
	if view == nil || !slices.ContainsFunc(view.Options, syntax.Option.IsRecord) {
		if len(columns) >= len(out.Reads[table]) { // another query can see only the columns that it uses
			out.Reads[table] = columns
		}
	}
	if view == nil {
		return
	}
	name := last(view.Name)
	if out.Views[name] == nil {
		out.Views[name] = map[string][]string{}
	}
	if _, known := out.Views[name][table]; !known {
		out.Views[name][table] = syntax.UseOf(view.Query).Filter(table, columns)
	}
}

// declaredView is declaredQuery for the query of a plain view.
func (r *reader) declaredView(v *syntax.CreateView, inner bool) (*query.Relation, *syntax.Error) {
	defer r.enterView(v)()
	return r.declaredQuery(v.Query, inner)
}

// enterView makes new binders apply the records of a view.
func (r *reader) enterView(v *syntax.CreateView) (leave func()) {
	if !v.Materialized {
		r.view = v
	}
	return func() { r.view = nil }
}

// withRecordedColumns gives an INSERT without a column list the columns that its table had when the script was created.
func (r *reader) withRecordedColumns(s *syntax.Insert, t *table) *syntax.Insert {
	if len(s.Columns) > 0 {
		return s
	}
	var columns []string
	for _, f := range t.taken() {
		columns = append(columns, f.Name)
	}
	if recorded, ok := r.records[syntax.WritesPrefix+last(s.Into)]; ok && !slices.Equal(recorded, columns) {
		s, columns = new(*s), recorded
		for _, name := range recorded {
			if !slices.ContainsFunc(s.Partition, func(a syntax.Assigned) bool { return a.Name.Text == name }) {
				s.Columns = append(s.Columns, syntax.Name{Span: s.At(), Text: name})
			}
		}
	}
	if out := r.options.observer.Columns; out != nil {
		out.Writes[last(s.Into)] = columns
	}
	return s
}

// viewRecords applies only the records of views, for a query that the compiler has made up.
type viewRecords struct{ *reader }

// Recorded implements query.Records.
func (r viewRecords) Recorded(view *syntax.CreateView, table string) ([]string, bool) {
	if view == nil {
		return nil, false
	}
	return r.reader.Recorded(view, table)
}

// Read implements query.Records.
func (viewRecords) Read(*syntax.CreateView, string, []string) {}

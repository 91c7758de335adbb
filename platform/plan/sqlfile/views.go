package sqlfile

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// materialize stores a query's result in the pipeline. The script itself, like an ad hoc query, reads it as an ordinary
// view.
func (r *reader) materialize(s *syntax.CreateView) *syntax.Error {
	name := s.Name[len(s.Name)-1]
	switch {
	case s.Force:
		return refuse(s, "use weir pipeline apply --backfill --allow-dropped-state", "FORCE is not supported in a query or a pipeline")
	case s.Cascade:
		return refuse(s, "use weir pipeline apply --cascade", "CASCADE is not supported in a query or a pipeline")
	case !pipelinespec.ValidName(name.Text):
		return refuse(name, "use letters, digits, _ and -, starting with a letter", "invalid materialized view name %q", name.Text)
	case r.views[name.Text] != nil || r.tables[name.Text] != nil:
		return refuse(name, "choose a different name for the view", "a table or view named %s already exists", name.Text)
	}
	r.views[name.Text] = s
	ttl, err := r.viewTTL(s)
	if err == nil {
		err = r.viewBackfill(s)
	}
	if err != nil {
		return err
	}
	freshness, err := freshnessOf(s)
	if err != nil {
		return err
	}
	rows, err := r.viewQuery(s.Query)
	if err != nil {
		return err
	}
	columns := query.DistinctNames(rows.Visible())
	if len(s.Columns) > 0 && len(s.Columns) != len(columns) {
		return refuse(s.Columns[0], "", "%d column names were specified, but the query returns %d columns", len(s.Columns), len(columns))
	}
	if r.options.asks {
		return nil
	}
	names, natives := map[string]string{}, map[string]string{}
	for i, c := range columns {
		names[c.ID] = c.Name
		if len(s.Columns) > 0 {
			names[c.ID] = s.Columns[i].Text
		}
		if native := resultType(rows, c); native != "" {
			natives[names[c.ID]] = native
		}
	}
	named := *rows
	named.Columns = slices.Clone(rows.Columns)
	for i := range named.Columns {
		if c := &named.Columns[i]; c.Name != "" {
			c.Name = names[c.ID]
		}
	}
	r.outputs = append(r.outputs, output{view: name.Text, rows: &named, at: s, ttl: r.options.ttl, viewTTL: ttl, freshness: freshness, nativeTypes: natives})
	r.script.Views = append(r.script.Views, pipelinespec.Text{Value: name.Text, Pos: r.pos(name.Span)})
	return nil
}

const viewBackfillOption = "backfill"

// viewBackfill records whether a view starts from the current positions when it is added to a pipeline.
func (r *reader) viewBackfill(s *syntax.CreateView) *syntax.Error {
	seen := false
	for _, o := range s.Options {
		switch value := strings.ToLower(o.Value); {
		case o.Key != viewBackfillOption:
			continue
		case seen:
			return refuse(o, "remove the duplicate option", "option '%s' is specified more than once", o.Key)
		case value != "true" && value != "false":
			return refuse(o, "use 'true' or 'false'", "invalid value '%s' for %s", o.Value, o.Key)
		case value == "false":
			r.script.File.WithoutBackfill = append(r.script.File.WithoutBackfill, last(s.Name))
		}
		seen = true
	}
	return nil
}

// keep ends a view's query with the operator that stores its rows.
func (l *lowering) keep(o *output, rows *query.Relation, at *place) {
	name, ttl := o.view, o.viewTTL
	c := view.Config{Name: name, NativeTypes: o.nativeTypes}
	if !l.once {
		if ttl == 0 && !temporallyFiltered(rows) { // scripts use their TTL to hide the inactive rows of a table
			ttl = l.ttl
		}
		c.TTLMs = l.stateTTL(ttl, rows)
	}
	for _, column := range rows.Columns {
		c.Columns = append(c.Columns, view.Column{Name: at.names[column.ID], Type: column.Type})
	}
	id := l.add(view.Kind, c, []string{at.from}, nil, 0)
	made := &l.file.Operators[len(l.file.Operators)-1]
	made.Name.Value = name + strings.TrimPrefix(id, view.Kind) // messages about its state use this name
	if key := storableKey(rows); key != nil {
		made.UniqueKey = at.all(key)
	}
}

// storableKey returns the first unique key of a relation by which rows can be stored, or nil.
func storableKey(rows *query.Relation) []string {
	for _, key := range rows.AllUniqueKeys() {
		if len(key) > 0 && !slices.ContainsFunc(key, func(id string) bool { return rows.Find(id).Type.Kind.Nested() }) {
			return key
		}
	}
	return nil
}

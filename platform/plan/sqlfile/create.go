package sqlfile

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// create declares a table, which hides any topic with the same name.
func (r *reader) create(s *syntax.CreateTable) *syntax.Error {
	if s.Query != nil {
		return r.createAs(s)
	}
	name := last(s.Name)
	old := r.tables[name]
	taken := old != nil && old.definition != nil && !s.Replace && !(s.Temporary && !old.definition.Temporary)
	if taken && s.IfMissing {
		return nil
	}
	if s.Like != nil {
		from := s.Like[len(s.Like)-1]
		like := r.tables[from.Text]
		if like == nil || like.definition == nil {
			return refuse(from, r.UnknownHint(from.Text, r.Names()), "unknown table %s in LIKE", from.Text)
		}
		s = Merged(s, like.definition)
	}
	if taken && s.String() != old.definition.String() {
		return refuse(s.Name[len(s.Name)-1], "use CREATE OR REPLACE TABLE, or DROP TABLE first", "table %s already exists", name)
	}
	r.forget(name)
	r.tables[name] = r.newTable(s)
	return nil
}

// createAs creates a table with the columns of a query, and inserts the query's rows.
func (r *reader) createAs(s *syntax.CreateTable) *syntax.Error {
	rows, err := r.declaredQuery(s.Query, false)
	if err != nil {
		return err
	}
	var columns []string
	for _, c := range query.DistinctNames(rows.Visible()) {
		columns = append(columns, "`"+strings.ReplaceAll(c.Name, "`", "``")+"` "+c.Type.String())
	}
	parsed := syntax.Parse(nil, "CREATE TABLE t ("+strings.Join(columns, ", ")+")")
	if len(parsed.Errors) > 0 {
		return refuse(s.Query, "add an explicit CAST", "the query returns a column whose type cannot be stored in a table: %s", parsed.Errors[0].Message)
	}
	made := *s
	made.Query, made.Columns = nil, nil
	into := &syntax.Insert{Into: s.Name, Query: s.Query}
	into.Span = s.At()
	added := slices.Clone(s.Columns)
	for _, c := range parsed.Statements[0].(*syntax.CreateTable).Columns {
		c.Span, c.Name.Span = s.Query.At(), s.Query.At()
		if at := slices.IndexFunc(added, func(own syntax.ColumnDefinition) bool { return own.Name.Text == c.Name.Text }); at >= 0 {
			c = added[at]
			added = slices.Delete(added, at, at+1)
		}
		if made.Columns = append(made.Columns, c); len(s.Columns) > 0 {
			into.Columns = append(into.Columns, c.Name)
		}
	}
	made.Columns = append(added, made.Columns...) // as in Flink, the columns that the query lacks come first
	if err := r.create(&made); err != nil {
		return err
	}
	return r.insert(into)
}

// Merged applies a table definition on top of the table in its LIKE clause.
func Merged(s, like *syntax.CreateTable) *syntax.CreateTable {
	out := *s
	out.Like = nil
	takes := func(what string) bool {
		if excluded, listed := s.Without[what]; listed {
			return !excluded
		}
		return !s.Without["ALL"]
	}
	out.Columns = nil
	for _, c := range like.Columns {
		if c.Value != nil && !takes("GENERATED") || c.Metadata != "" && !takes("METADATA") {
			continue
		}
		if !slices.ContainsFunc(s.Columns, func(o syntax.ColumnDefinition) bool { return o.Name.Text == c.Name.Text }) {
			out.Columns = append(out.Columns, c)
		}
	}
	out.Columns = append(out.Columns, s.Columns...)
	if len(out.Key) == 0 && takes("CONSTRAINTS") {
		out.Key = like.Key
	}
	if len(out.Folders) == 0 && takes("PARTITIONS") {
		out.Folders = like.Folders
	}
	if out.Watermark == nil && takes("WATERMARKS") {
		out.Watermark = like.Watermark
	}
	if takes("OPTIONS") {
		out.Options = nil
		for _, o := range like.Options {
			if !slices.ContainsFunc(s.Options, func(own syntax.Option) bool { return own.Key == o.Key }) {
				out.Options = append(out.Options, o)
			}
		}
		out.Options = append(out.Options, s.Options...)
	}
	return &out
}

// forget removes a table's name. Queries that already read it are not affected.
func (r *reader) forget(name string) {
	if t := r.tables[name]; t != nil && t.definition != nil {
		r.gone = append(r.gone, t)
	}
	delete(r.tables, name)
}

func (r *reader) drop(s *syntax.Drop) *syntax.Error {
	name := s.Name[len(s.Name)-1]
	t := r.tables[name.Text]
	switch {
	case what[s.What] == "":
		return refuse(s, definitionHint, "DROP %s is not supported in a query or a pipeline", s.What)
	case s.What == "TABLE" && t != nil && t.definition != nil:
		r.forget(name.Text)
	case s.What == "VIEW" && r.views[name.Text] != nil:
		delete(r.views, name.Text)
	case s.What == "FUNCTION" && r.functions[strings.ToUpper(name.Text)] != nil:
		delete(r.functions, strings.ToUpper(name.Text))
	case !s.IfPresent:
		hint := ""
		if s.What != "FUNCTION" {
			hint = lastingHint
		}
		return refuse(name, hint, "%s %s is not defined in this script", what[s.What], name.Text)
	}
	return nil
}

var what = map[string]string{"TABLE": "table", "VIEW": "view", "FUNCTION": "function"}

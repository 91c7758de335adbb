package sqlfile

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// Answer is a result table that is ready for display.
type Answer struct {
	Columns []string
	Rows    [][]string
}

// look answers SHOW and DESCRIBE.
func (r *reader) look(s *syntax.Look) *syntax.Error {
	if err := r.answer(s); err != nil {
		return err
	}
	a := r.script.Answer
	if s.Like == "" {
		return nil
	}
	a.Rows = slices.DeleteFunc(a.Rows, func(row []string) bool { return fits(row[0], s.Like) == s.Not })
	return nil
}

// fits reports whether a name matches a pattern with % and _, ignoring case.
func fits(name, pattern string) bool {
	p := strings.NewReplacer("%", ".*", "_", ".").Replace(regexp.QuoteMeta(pattern))
	ok, err := regexp.MatchString("(?i)^"+p+"$", name)
	return ok && err == nil
}

func (r *reader) answer(s *syntax.Look) *syntax.Error {
	if r.script.Answer != nil || len(r.outputs) > 0 {
		return refuse(s, "run the statements separately", "only one statement in a script can return rows")
	}
	switch s.What {
	case "CATALOGS", "USER FUNCTIONS", "MODELS", "PIPELINES", "JOBS", "INDEXES", "MATERIALIZED VIEWS", "CREATE MATERIALIZED VIEW":
		var err *syntax.Error
		r.script.Answer, err = r.showDefinitions(s)
		return err
	case "CURRENT CATALOG":
		r.script.Answer = &Answer{Columns: []string{"catalog"}, Rows: [][]string{{"default_catalog"}}}
		return nil
	case "DATABASES", "CURRENT DATABASE":
		r.script.Answer = r.showDatabases(s.What != "DATABASES")
		return nil
	case "FULL TABLES":
		r.script.Answer = r.showFullTables()
		return nil
	case "TABLES", "VIEWS":
		var names []string
		if s.What == "TABLES" {
			names = r.Names()
		} else if listed, ok := r.topics.(Listed); ok {
			names = listed.Views()
		}
		for name := range r.views {
			names = append(names, name)
		}
		slices.Sort(names)
		r.script.Answer = &Answer{Columns: []string{strings.ToLower(strings.TrimSuffix(s.What, "S"))}}
		for _, name := range r.inCurrentDatabase(slices.Compact(names)) {
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{name})
		}
		return nil
	case "FUNCTIONS":
		r.script.Answer = &Answer{Columns: []string{"function", "arguments", "description", "example"}}
		for _, f := range expr.Functions() {
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{f.Name, f.Args, f.Doc, f.Example + " = " + f.Answer})
		}
		for _, name := range slices.Sorted(maps.Keys(aggfunc.Functions)) {
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{name, "value", aggfunc.Functions[name].Doc, "aggregate function"})
		}
		for _, name := range slices.Sorted(maps.Keys(scalar.DerivedAggregates)) {
			f := scalar.DerivedAggregates[name]
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{name, f.Args, f.Doc, "aggregate function"})
		}
		for _, name := range slices.Sorted(maps.Keys(r.functions)) {
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{name, "", "User-defined function.", ""})
		}
		return nil
	case "SETTINGS":
		r.script.Answer = &Answer{Columns: []string{"option", "values"}}
		for _, name := range slices.Sorted(maps.Keys(settings)) {
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{name, settings[name](&options{}, "")})
		}
		return nil
	}
	return r.describe(s)
}

func (r *reader) describe(s *syntax.Look) *syntax.Error {
	name := s.Name[len(s.Name)-1]
	if v := r.views[name.Text]; v != nil && s.What == "CREATE" {
		r.script.Answer = &Answer{Columns: []string{"statement"}, Rows: [][]string{{v.WithReads(nil).String() + ";"}}}
		return nil
	}
	if v := r.views[name.Text]; v != nil {
		rows, err := r.declaredView(v, false)
		if err != nil {
			return err
		}
		r.script.Answer = &Answer{Columns: []string{"column", "type"}}
		for i, c := range rows.Visible() {
			if i < len(v.Columns) {
				c.Name = v.Columns[i].Text
			}
			r.script.Answer.Rows = append(r.script.Answer.Rows, []string{c.Name, c.Type.String()})
		}
		return nil
	}
	if own := r.tables[name.Text]; own != nil && own.definition != nil {
		if invalid := (*syntax.Error)(nil); errors.As(r.bind(own), &invalid) {
			return invalid
		}
	} else if _, err := r.target(name); err != nil {
		return err
	}
	t := r.tables[name.Text]
	if s.View && t.kept != "" {
		return refuse(name, "use SHOW CREATE MATERIALIZED VIEW", "cannot show the definition of materialized view %s with SHOW CREATE VIEW", name.Text)
	}
	if s.What == "CREATE" {
		r.script.Answer = &Answer{Columns: []string{"statement"}, Rows: [][]string{{t.text()}}}
		return nil
	}
	r.script.Answer = &Answer{Columns: []string{"column", "type", ""}}
	for _, c := range t.Columns {
		var notes []string
		if slices.Contains(t.Key, c.Name) {
			notes = append(notes, "key")
		}
		if c.Name == t.Time {
			notes = append(notes, "event time")
		}
		if c.Value != nil {
			notes = append(notes, "computed")
		}
		r.script.Answer.Rows = append(r.script.Answer.Rows, []string{c.Name, c.Type.String(), strings.Join(notes, ", ")})
	}
	return nil
}

// text returns the statement that defines the table, for storage. It omits literal secrets.
func (t *table) text() string {
	if t.definition != nil {
		shown := *t.definition
		shown.Options = slices.Clone(shown.Options)
		for i := range shown.Options {
			if o := &shown.Options[i]; secret(t.connector, *o) {
				o.Value = "***"
			}
		}
		return shown.String() + ";"
	}
	var parts []string
	for _, c := range t.Columns {
		if c.Value != nil {
			continue
		}
		parts = append(parts, fmt.Sprintf("  %s %s", quoteIdentifier(c.Name), c.Type))
	}
	if len(t.Key) > 0 {
		parts = append(parts, fmt.Sprintf("  PRIMARY KEY (`%s`) NOT ENFORCED", strings.Join(t.Key, "`, `")))
	}
	var options map[string]string
	if t.kept != "" {
		options = map[string]string{"connector": viewsource.Name, "view": t.Name}
	} else { // unlike typed columns, JSON can be read by tables that declare other types
		options = map[string]string{"connector": connectors.Topic, "topic": t.Name, "format": "json"}
	}
	var with []string
	for name, value := range options {
		with = append(with, fmt.Sprintf("'%s' = '%s'", name, strings.ReplaceAll(value, "'", "''")))
	}
	slices.Sort(with)
	return fmt.Sprintf("CREATE TABLE `%s` (\n%s\n) WITH (%s);", t.Name, strings.Join(parts, ",\n"), strings.Join(with, ", "))
}

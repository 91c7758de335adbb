package tables

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func refuse(at syntax.Node, hint, format string, args ...any) *syntax.Error {
	return &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint}
}

func last(path []syntax.Name) syntax.Name { return path[len(path)-1] }

// path returns the name of the object that a statement applies to.
func path(s syntax.Statement) []syntax.Name {
	switch s := s.(type) {
	case *syntax.CreateTable:
		return s.Name
	case *syntax.CreateView:
		return s.Name
	case *syntax.Alter:
		return s.Name
	case *syntax.Drop:
		return s.Name
	}
	return []syntax.Name{{}}
}

func kind(view bool) string {
	if view {
		return "view"
	}
	return "table"
}

// CheckDatabase rejects a name in another database.
func CheckDatabase(path []syntax.Name, namespace string) error {
	for _, part := range path[:len(path)-1] {
		if name := strings.ToLower(part.Text); name != "default_catalog" && name != "default_database" && name != "public" && part.Text != namespace {
			return refuse(part, "each namespace is a separate database; use weir sql --namespace NAME", "database %s not found", part.Text)
		}
	}
	return nil
}

func (d *drafts) statement(s syntax.Statement) error {
	if err := CheckDatabase(path(s), d.namespace); err != nil {
		return err
	}
	switch s := s.(type) {
	case *syntax.CreateTable:
		if !s.Temporary {
			return d.createTable(s)
		}
	case *syntax.CreateView:
		if !s.Materialized && !s.Temporary {
			return d.createView(s)
		}
	case *syntax.Alter:
		return d.alter(s)
	case *syntax.Drop:
		if (s.What == "TABLE" || s.What == "VIEW") && !s.Temporary {
			return d.drop(s)
		}
	}
	return refuse(s, "run this statement separately with weir sql, or use weir pipeline apply", "this statement cannot be part of a script of persistent definitions")
}

func (d *drafts) createTable(s *syntax.CreateTable) error {
	name := last(s.Name)
	old := d.table(name.Text)
	if old != nil && s.IfMissing && !old.View {
		d.say("table %s already exists", name.Text)
		return nil
	}
	if err := d.check(d.script.Excerpt(s.At()), name.Text); err != nil {
		return err
	}
	if s.Like != nil {
		like, err := d.defined(last(s.Like))
		if err != nil {
			return err
		}
		s = sqlfile.Merged(s, like)
	}
	if o := sqlfile.PlainSecret(s.Options); o != nil {
		return refuse(o, "store the value with weir secret set NAME, and use ${secret:NAME}", "option '%s' is a secret and cannot be stored as plain text in a persistent table", o.Key)
	}
	return d.make(name, s.String(), s.Replace, false)
}

func (d *drafts) createView(s *syntax.CreateView) error {
	name := last(s.Name)
	if old := d.table(name.Text); old != nil && s.IfMissing && old.View {
		d.say("view %s already exists", name.Text)
		return nil
	}
	if err := d.check(d.script.Excerpt(s.At()), name.Text); err != nil {
		return err
	}
	return d.make(name, s.String(), s.Replace, true)
}

// make records the definition of a table or view.
func (d *drafts) make(name syntax.Name, statement string, replace, view bool) error {
	old := d.table(name.Text)
	switch {
	case old != nil && old.View != view:
		return refuse(name, "choose another name, or drop the existing object first", "%s %s already exists", kind(old.View), name.Text)
	case old != nil && old.Statement == statement:
		d.say("%s %s is unchanged", kind(view), name.Text)
		return nil
	case old != nil && !replace:
		return refuse(name, fmt.Sprintf("use CREATE OR REPLACE %[1]s or ALTER %[1]s", strings.ToUpper(kind(view))), "%s %s already exists with a different definition", kind(view), name.Text)
	case old != nil:
		d.say("changed %s %s", kind(view), name.Text)
	default:
		d.say("created %s %s", kind(view), name.Text)
	}
	d.put(name.Text, statement, view)
	return nil
}

func (d *drafts) drop(s *syntax.Drop) error {
	name, view := last(s.Name), s.What == "VIEW"
	old, err := d.find(name, view, s.IfPresent)
	if err != nil {
		return err
	}
	if old == "" {
		d.say("%s %s does not exist", kind(view), name.Text)
		return nil
	}
	d.put(name.Text, "", view)
	d.say("dropped %s %s", kind(view), name.Text)
	return nil
}

// find returns the statement of a table or view, or an empty string if it is missing and ifPresent is set.
func (d *drafts) find(name syntax.Name, view, ifPresent bool) (string, error) {
	old := d.table(name.Text)
	switch {
	case old != nil && old.View == view:
		return old.Statement, nil
	case old != nil:
		return "", refuse(name, "write "+strings.ToUpper(kind(old.View)), "%s is a %s", name.Text, kind(old.View))
	case ifPresent:
		return "", nil
	}
	materialized, _ := d.service.options.Views(d.ctx, d.namespace) // only for the hint, so a partial list is enough
	for _, v := range materialized {
		if v.Name == name.Text {
			return "", refuse(name, "use DROP MATERIALIZED VIEW or CREATE OR REPLACE MATERIALIZED VIEW, or apply the pipeline's file again",
				"%s is a materialized view of pipeline %s", name.Text, v.Pipeline.Name)
		}
	}
	var names []string
	for t := range d.view.Tables(d.namespace) {
		if t.Kind == "" && t.View == view {
			names = append(names, t.Name)
		}
	}
	return "", refuse(name, nearest.Suggest(name.Text, names), "persistent %s %s does not exist", kind(view), name.Text)
}

// defined returns the parsed definition of a persistent table.
func (d *drafts) defined(name syntax.Name) (*syntax.CreateTable, error) {
	statement, err := d.find(name, false, false)
	if err != nil {
		return nil, err
	}
	read, err := definition(name.Text, statement)
	if err != nil {
		return nil, err
	}
	return read.(*syntax.CreateTable), nil
}

// definition parses a statement from the catalog. It was validated when it was created, unless it came from a backup.
func definition(name, statement string) (syntax.Statement, error) {
	parsed := syntax.Parse(nil, statement)
	if read := parsed.Statements; len(parsed.Errors) == 0 && len(read) == 1 {
		switch read[0].(type) {
		case *syntax.CreateTable, *syntax.CreateView:
			return read[0], nil
		}
	}
	return nil, problem.Hint(problem.Refuse(catalog.ErrDamaged, "table %s: cannot parse its stored definition", name), "drop the table and create it again")
}

func (d *drafts) alter(s *syntax.Alter) error {
	name := last(s.Name)
	old, err := d.find(name, s.View, s.IfPresent)
	if err != nil {
		return err
	}
	if old == "" {
		d.say("%s %s does not exist", kind(s.View), name.Text)
		return nil
	}
	read, err := definition(name.Text, old)
	if err != nil {
		return err
	}
	var to, statement string
	var wrong *syntax.Error
	switch was := read.(type) {
	case *syntax.CreateTable:
		var next *syntax.CreateTable
		if next, wrong = sqlfile.Altered(was, s); wrong == nil {
			if o := sqlfile.PlainSecret(next.Options); o != nil {
				return refuse(s, "store the value with weir secret set NAME, and use ${secret:NAME}", "option '%s' is a secret and cannot be stored as plain text in a persistent table", o.Key)
			}
			to, statement = last(next.Name).Text, next.String()
		}
	case *syntax.CreateView:
		var next *syntax.CreateView
		if next, wrong = sqlfile.AlteredView(was, s); wrong == nil {
			to, statement = last(next.Name).Text, next.String()
		}
	}
	if wrong != nil {
		return wrong
	}
	if to != name.Text {
		if other := d.table(to); other != nil {
			return refuse(s, "drop the existing object first", "%s %s already exists", kind(other.View), to)
		}
		d.put(name.Text, "", s.View)
		d.say("renamed %s %s to %s", kind(s.View), name.Text, to)
	} else {
		d.say("changed %s %s", kind(s.View), name.Text)
	}
	if err := d.check(frontend.ParseSQL(nil, statement), to); err != nil {
		return placed(s, err)
	}
	d.put(to, statement, s.View)
	return nil
}

// check rejects a statement that defines a table or view which cannot be read or written.
func (d *drafts) check(script *frontend.Script, name string) error {
	return d.service.options.Check(d.ctx, d.namespace, script.Append(";\nDESCRIBE `"+strings.ReplaceAll(name, "`", "``")+"`"), func(name string) (string, bool) {
		if c := d.changed[name]; c != nil {
			return c.Statement, true
		}
		return "", false
	})
}

// placed attributes a table's errors after a change to the position of that change.
func placed(at syntax.Node, err error) error {
	var bad *pipelines.ProblemsError
	if !errors.As(err, &bad) {
		return err
	}
	return refuse(at, bad.Problems[0].Hint, "after this change: %s", bad.Problems[0].Message)
}

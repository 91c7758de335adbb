package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func refuse(at syntax.Node, hint, format string, args ...any) *syntax.Error {
	return &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint}
}

func tableNamed(name string) catalog.Object { return catalog.ObjectOf(catalog.ObjectTable, name) }

// kindOf returns the kind of an existing definition.
func kindOf(d project.Definition) string {
	if d.View {
		return frontend.KindView
	}
	kind, _ := d.Object.Split()
	return kind
}

// Handles reports whether a statement is about an object that this package defines.
func Handles(s *frontend.Definition) bool {
	return s.Object() != "" && s.Kind != frontend.KindMaterializedView && !s.Temporary
}

// CheckDatabase rejects a name in another database.
func CheckDatabase(path []syntax.Name, namespace string) error {
	for _, part := range path[:len(path)-1] {
		if !syntax.IsDefaultQualifier(part.Text) && part.Text != namespace {
			return refuse(part, "each namespace is a separate database; use weir sql --namespace NAME", "database %s not found", part.Text)
		}
	}
	return nil
}

func (d *drafts) statement(ctx context.Context, s *frontend.Definition) error {
	if !Handles(s) {
		return refuse(s.Statement, "run this statement separately with weir sql, or use weir pipeline apply", "this statement cannot be part of a script of persistent definitions")
	}
	if err := CheckDatabase(s.Path, d.Namespace); err != nil {
		return err
	}
	if s.RenamesAnyRelation() && d.current(s.Object()).View {
		s.Kind = frontend.KindView
	}
	_, name := s.Object().Split()
	what := s.Kind + " " + name
	if s.Verb == "CREATE" {
		return d.create(ctx, s, what)
	}
	old, err := d.find(ctx, s)
	switch {
	case err != nil:
		return err
	case old == "":
		d.say("%s does not exist", what)
	case s.Verb == "ALTER":
		return d.alter(s, old)
	default:
		d.put(s, s.Object(), "")
		maps.DeleteFunc(d.renames, func(_, to string) bool { return tableNamed(to) == s.Object() })
		d.say("dropped %s", what)
	}
	return nil
}

func (d *drafts) create(ctx context.Context, s *frontend.Definition, what string) error {
	old := d.current(s.Object())
	switch exists := old.Statement != ""; {
	case exists && kindOf(old) != s.Kind:
		return refuse(s.Name(), "choose another name, or drop the existing object first", "%s %s already exists", kindOf(old), s.Name().Text)
	case exists && s.Conditional:
		d.say("%s already exists", what)
		return nil
	case s.Kind == frontend.KindCatalog && CheckDatabase([]syntax.Name{s.Name(), {}}, d.Namespace) == nil:
		return refuse(s.Name(), "choose another name", "%s already qualifies the tables of the namespace", s.Name().Text)
	}
	statement, err := d.script.StoredForm(s, d.Zone, func(name syntax.Name) (*syntax.CreateTable, error) { return d.template(ctx, name) })
	switch {
	case err != nil:
		return err
	case old.Statement == "":
		d.say("created %s", what)
	case s.Replace:
		d.say("changed %s", what)
	case frontend.SameDefinition(old.Statement, d.typed(ctx, statement)):
		d.say("%s is unchanged", what)
		return nil
	default:
		return refuse(s.Name(), "use CREATE OR REPLACE "+strings.ToUpper(s.Kind), "%s already exists with a different definition", what)
	}
	d.put(s, s.Object(), statement)
	return nil
}

// typed returns a statement with the types that a function receives from its module.
func (d *drafts) typed(ctx context.Context, statement string) string {
	modules := func(name string) (planner.Module, bool) {
		return d.service.changes.Deploy.Module(ctx, d.Namespace, name)
	}
	return frontend.ParseSQL(nil, statement).Typed(modules).SQL.Text
}

// find returns the stored statement of the object that s refers to. It is empty if the object is missing and s has IF EXISTS.
func (d *drafts) find(ctx context.Context, s *frontend.Definition) (string, error) {
	name, old := s.Name(), d.current(s.Object())
	switch {
	case old.Statement != "" && kindOf(old) == s.Kind:
		return old.Statement, nil
	case old.Statement != "":
		return "", refuse(name, "write "+strings.ToUpper(kindOf(old)), "%s is a %s", name.Text, kindOf(old))
	case s.Conditional:
		return "", nil
	}
	materialized, _ := d.service.changes.Deploy.Views(ctx, d.Namespace) // only for the hint, so a partial list is enough
	for _, v := range materialized {
		if tableNamed(v.Name) == s.Object() {
			return "", refuse(name, "use DROP MATERIALIZED VIEW or CREATE OR REPLACE MATERIALIZED VIEW, rename it with ALTER MATERIALIZED VIEW, or apply the pipeline's file again",
				"%s is a materialized view of pipeline %s", name.Text, v.Pipeline.Name)
		}
	}
	var names []string
	for t := range d.state.Tables(d.Namespace) {
		if kindOf(project.Definition{Object: catalog.ObjectOf(t.Kind, t.Name), View: t.View}) == s.Kind {
			names = append(names, t.Name)
		}
	}
	return "", refuse(name, nearest.Suggest(name.Text, names), "persistent %s %s does not exist", s.Kind, name.Text)
}

// template returns the table of a LIKE clause.
func (d *drafts) template(ctx context.Context, name syntax.Name) (*syntax.CreateTable, error) {
	statement, err := d.find(ctx, &frontend.Definition{Kind: frontend.KindTable, Path: []syntax.Name{name}})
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
	parsed := frontend.ParseSQL(nil, statement).SQL
	if read := parsed.Statements; len(parsed.Errors) == 0 && len(read) == 1 {
		switch read[0].(type) {
		case *syntax.CreateTable, *syntax.CreateView:
			return read[0], nil
		}
	}
	return nil, problem.Hint(problem.Refuse(catalog.ErrDamaged, "table %s: cannot parse its stored definition", name), "drop the table and create it again")
}

func (d *drafts) alter(s *frontend.Definition, old string) error {
	change, name := s.Statement.(*syntax.Alter), s.Name().Text
	read, err := definition(name, old)
	if err != nil {
		return err
	}
	var next fmt.Stringer
	var wrong *syntax.Error
	if view, ok := read.(*syntax.CreateView); ok {
		next, wrong = sqlfile.AlteredView(view, change)
		err = d.script.CheckStoredHints(change)
	} else {
		var table *syntax.CreateTable
		if table, wrong = sqlfile.Altered(read.(*syntax.CreateTable), change); wrong == nil {
			next, err = table, frontend.CheckStoredOptions(s.Kind, table.Options)
		}
	}
	if wrong != nil {
		return wrong
	}
	if secret, ok := errors.AsType[*syntax.Error](err); ok {
		return refuse(change, secret.Hint, "%s", secret.Message)
	}
	if s.NewName == nil || s.NewName.Text == name {
		d.put(s, s.Object(), next.String())
		d.say("changed %s %s", s.Kind, name)
		return nil
	}
	to := s.NewName.Text
	if other := d.current(tableNamed(to)); other.Statement != "" {
		return refuse(change, "drop the existing object first", "%s %s already exists", kindOf(other), to)
	}
	d.noteRename(name, to)
	d.put(s, s.Object(), "")
	d.put(s, tableNamed(to), next.String())
	d.say("renamed %s %s to %s", s.Kind, name, to)
	return nil
}

// noteRename makes the dependents of a table follow it to its new name, unless the script itself has created it.
func (d *drafts) noteRename(from, to string) {
	for original, current := range d.renames {
		if current == from {
			d.renames[original] = to
			return
		}
	}
	if _, existed := d.state.Table(d.Namespace, from); existed && d.renames[from] == "" {
		d.renames[from] = to
	}
}

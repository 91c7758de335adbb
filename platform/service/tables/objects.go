package tables

import (
	"context"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// DefineObject creates or drops a persistent function, model or catalog, and describes the result. script contains only that
// statement.
func (s *Service) DefineObject(ctx context.Context, namespace string, script *frontend.Script, d *frontend.Definition) (string, error) {
	o := syntax.ObjectNamed(d.Kind, d.Name().Text)
	what, verb := o.Kind+" "+o.Name, "created "
	change := catalog.TableChange{Kind: o.Kind, Name: o.Name}
	old, exists := s.options.Node.View().Definition(namespace, o.Kind, o.Name)
	if exists {
		change.Was, verb = old.Changed, "changed "
	}
	switch drop := d.Verb == "DROP"; {
	case drop && exists:
		verb = "dropped "
	case drop && d.Conditional:
		return what + " does not exist", nil
	case drop:
		return "", refuse(d.Name(), "", "persistent %s does not exist", what)
	case exists && d.Conditional:
		return what + " already exists", nil
	default:
		var err error
		if change.Statement, err = s.objectStatement(ctx, namespace, script, d); err != nil {
			return "", err
		}
		if exists && old.Statement == change.Statement {
			return what + " is unchanged", nil
		}
		if exists && !d.Replace {
			return "", refuse(d.Name(), "use CREATE OR REPLACE "+strings.ToUpper(o.Kind), "%s already exists with a different definition", what)
		}
	}
	c := &catalog.DefineTables{At: s.options.Clock().UnixMicro(), Namespace: namespace, Tables: []catalog.TableChange{change}}
	_, err := s.options.Node.Propose(ctx, c)
	return verb + what, err
}

// objectStatement validates a CREATE statement, and returns its stored form.
func (s *Service) objectStatement(ctx context.Context, namespace string, script *frontend.Script, d *frontend.Definition) (string, error) {
	keywords := strings.ToUpper(d.Kind)
	var options []syntax.Option
	switch o := d.Statement.(type) {
	case *syntax.CreateFunction:
		if isBuiltIn(strings.ToUpper(o.Name.Text)) { // it would change the meaning of other users' queries
			return "", refuse(o.Name, "choose another name", "a persistent function cannot have the name of the built-in function %s", o.Name.Text)
		}
		if options = o.Options; o.Aggregate {
			keywords = "AGGREGATE FUNCTION"
		}
	case *syntax.CreateModel:
		options = o.Options
	case *syntax.Catalog:
		if options = o.Options; CheckDatabase([]syntax.Name{o.Name, {}}, namespace) == nil {
			return "", refuse(o.Name, "choose another name", "%s already qualifies the tables of the namespace", o.Name.Text)
		}
	}
	if o := sqlfile.PlainSecret(options); o != nil {
		return "", refuse(o, "store the value with weir secret set NAME, and use ${secret:NAME}", "option '%s' is a secret and cannot be stored as plain text in a persistent %s", o.Key, d.Kind)
	}
	if err := s.options.Check(ctx, namespace, script.Append(";\nSHOW DATABASES"), nil); err != nil {
		return "", err
	}
	statement := "CREATE " + keywords + " " + script.SQL.Text[d.Name().From:d.Statement.At().To]
	typed := frontend.ParseSQL(nil, statement).Typed(func(name string) (planner.Module, bool) { return s.options.Module(ctx, namespace, name) })
	return typed.SQL.Text, nil
}

func isBuiltIn(name string) bool {
	for _, f := range expr.Functions() {
		if f.Name == name {
			return true
		}
	}
	_, aggregate := aggfunc.Functions[name]
	return aggregate
}

package frontend

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/expr"
)

// StoredForm returns the text under which the catalog stores a CREATE statement of the script. like returns the table of a LIKE
// clause, and zone is the time zone of the session. Errors in the statement have the type *syntax.Error.
func (s *Script) StoredForm(d *Definition, zone string, like func(syntax.Name) (*syntax.CreateTable, error)) (string, error) {
	keywords := strings.ToUpper(d.Kind)
	var options []syntax.Option
	switch o := d.Statement.(type) {
	case *syntax.CreateView:
		v := o.WithReads(nil)
		if _, set := v.Option(syntax.ZoneOption); !set && v.Query.Embedded != nil { // in Flink, the reader's zone applies
			v.Options = append(v.Options, syntax.Option{Key: syntax.ZoneOption, Value: cmp.Or(zone, "UTC")})
		}
		return v.String(), s.CheckStoredHints(o.Query)
	case *syntax.CreateTable:
		if o.Like != nil {
			template, err := like(o.Like[len(o.Like)-1])
			if err != nil {
				return "", err
			}
			o = sqlfile.Merged(o, template)
		}
		return o.String(), CheckStoredOptions(d.Kind, o.Options)
	case *syntax.CreateFunction:
		if isBuiltIn(strings.ToUpper(o.Name.Text)) { // it would change the meaning of other users' queries
			return "", &syntax.Error{Span: o.Name.Span, Message: "a persistent function cannot have the name of the built-in function " + o.Name.Text, Hint: "choose another name"}
		}
		if options = o.Options; o.Aggregate {
			keywords = "AGGREGATE FUNCTION"
		}
	case *syntax.CreateModel:
		options = o.Options
	case *syntax.Catalog:
		options = o.Options
	}
	return "CREATE " + keywords + " " + s.SQL.Text[d.Name().From:d.Statement.At().To], CheckStoredOptions(d.Kind, options)
}

// ZoneAfter returns the time zone of a session after a statement. zone is the time zone before it.
func ZoneAfter(statement syntax.Statement, zone string) string {
	if set, ok := statement.(*syntax.Set); ok && set.Option.Key == "table.local-time-zone" {
		return set.Option.Value
	}
	return zone
}

// CheckStoredOptions rejects the options of a persistent object if they contain a literal credential.
func CheckStoredOptions(kind string, options []syntax.Option) error {
	if o := sqlfile.PlainSecret(options); o != nil {
		return &syntax.Error{
			Span: o.Span, Message: fmt.Sprintf("option '%s' is a secret and cannot be stored as plain text in a persistent %s", o.Key, kind),
			Hint: "store the value with weir secret set NAME, and use ${secret:NAME}",
		}
	}
	return nil
}

// CheckStoredHints rejects the query of a persistent view if one of its hints contains a literal credential.
func (s *Script) CheckStoredHints(query syntax.Node) error {
	for _, options := range s.SQL.OptionLists() {
		if at := query.At(); len(options) > 0 && at.From <= options[0].From && options[0].From < at.To {
			if err := CheckStoredOptions(KindView, options); err != nil {
				return err
			}
		}
	}
	return nil
}

func isBuiltIn(name string) bool {
	_, aggregate := aggfunc.Functions[name]
	for _, f := range expr.Functions() {
		if f.Name == name {
			return true
		}
	}
	return aggregate
}

// StoredView parses the stored statement of a plain view. It returns nil for any other statement.
func StoredView(statement string) *syntax.CreateView {
	if parsed := ParseSQL(nil, statement).SQL; len(parsed.Errors) == 0 && len(parsed.Statements) == 1 {
		view, _ := parsed.Statements[0].(*syntax.CreateView)
		return view
	}
	return nil
}

// SameDefinition reports whether two stored statements differ at most in what a view has recorded.
func SameDefinition(a, b string) bool {
	if a == b {
		return true
	}
	x, y := StoredView(a), StoredView(b)
	if x == nil || y == nil {
		return false
	}
	x.Options, y.Options = nil, nil
	return x.String() == y.String()
}

// ProblemAt returns a syntax error as a problem with its position in the script.
func (s *Script) ProblemAt(e *syntax.Error) pipelinespec.Problem {
	return pipelinespec.Problem{Pos: sqlfile.Position(s.SQL.Text, e.Span), Message: e.Message, Hint: e.Hint}
}

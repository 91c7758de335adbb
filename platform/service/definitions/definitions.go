// Package definitions runs the SQL statements that create and drop persistent objects. Materialized views and continuous
// INSERT statements become ordinary pipelines. Package tables defines the other objects. See ADR 178.
package definitions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/tables"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Service runs definitions.
type Service struct {
	tables  *tables.Service
	changes *changesets.Service
	deploy  *deploy.Service
}

// New returns the service.
func New(changes *changesets.Service) *Service {
	return &Service{tables: tables.New(changes), changes: changes, deploy: changes.Deploy}
}

// handler runs one statement. It can report an error at a position of the script as a *syntax.Error.
type handler func(*execution, context.Context, *frontend.Definition) error

// kinds contains the handlers of each frontend.Definition.Kind that runs as a pipeline.
var kinds = map[string]struct{ create, drop, rename handler }{
	frontend.KindMaterializedView: {(*execution).createView, (*execution).dropView, (*execution).renameView},
	frontend.KindIndex:            {(*execution).createIndex, (*execution).dropIndex, (*execution).renameIndex},
	frontend.KindPipeline:         {(*execution).createPipeline, (*execution).dropPipeline, nil},
}

// execution is the run of one script.
type execution struct {
	*Service
	Inventory
	namespace string
	input     *frontend.Script
	locals    []local // the settings and temporary objects so far
	out       *weirv1.DefineTablesResponse
}

// Define runs a script of definitions in order. With an error, the response lists the statements that have taken effect.
func (s *Service) Define(ctx context.Context, r *weirv1.DefineTablesRequest) (*weirv1.DefineTablesResponse, error) {
	if role := auth.From(ctx).Role; role != catalog.RoleDeploy && role != catalog.RoleAdmin {
		return nil, problem.Hint(fmt.Errorf("persistent definitions require the %s role: %w", catalog.RoleDeploy, auth.ErrDenied), "use a token with the deploy role")
	}
	namespace := topics.Namespace(r.GetNamespace())
	var input, session *frontend.Script
	if err := s.deploy.Metered(ctx, namespace, func(meter *budget.Meter) error {
		input, session = frontend.ParseSQL(meter, r.GetSql()), frontend.ParseSQL(meter, r.GetSession())
		return cmp.Or(input.SQL.Stopped, session.SQL.Stopped)
	}); err != nil {
		return nil, err
	}
	list := input.Definitions()
	if list == nil {
		return s.tables.Define(ctx, tables.Session{Namespace: namespace}, input) // it names the first statement that is invalid here
	}
	if errs := session.SQL.Errors; len(errs) > 0 {
		return nil, problem.Refuse(catalog.ErrInvalid, "invalid session statements: %s", errs[0].Message)
	}
	x := &execution{Service: s, Inventory: Inventory{s.deploy.Service}, namespace: namespace, input: input, out: &weirv1.DefineTablesResponse{}}
	for _, statement := range session.SQL.Statements {
		x.locals = append(x.locals, localOf(r.GetSession(), frontend.DefinitionOf(statement)))
	}
	for len(list) > 0 {
		n, err := x.next(ctx, list)
		if err != nil {
			return x.out, x.explain(err)
		}
		list = list[n:]
	}
	return x.out, nil
}

// next runs the first statement or batch of a list, and returns the number of its statements.
func (x *execution) next(ctx context.Context, list []*frontend.Definition) (n int, err error) {
	for ; n < len(list); n++ {
		if err := x.resolveRenamed(ctx, list[n], list[:n]); err != nil {
			return 0, err
		}
		if !isBatched(list[n]) {
			break
		}
	}
	d := list[0]
	switch {
	case n > 0:
		return n, x.define(ctx, list[:n]...)
	case tables.Handles(d) && d.Verb == "DROP" && d.Cascade:
		return 1, x.dropCascading(ctx, d)
	case tables.Handles(d):
		return 1, x.define(ctx, d)
	}
	if d.Local() {
		x.locals = append(x.locals, localOf(x.input.SQL.Text, d))
		return 1, nil
	}
	if err := tables.CheckDatabase(d.Path, x.namespace); err != nil && d.Verb != "INSERT" {
		return 0, err
	}
	run := kinds[d.Kind].create
	switch d.Verb {
	case "DROP":
		run = kinds[d.Kind].drop
	case "ALTER":
		run = kinds[d.Kind].rename
	}
	return 1, x.changes.Retry(ctx, func() error { return run(x, ctx, d) })
}

// isBatched reports whether a statement is applied atomically with its neighbors. Functions and catalogs are not, because they
// change how later statements are parsed. A statement with CASCADE is not, because its consent would apply to the others.
func isBatched(d *frontend.Definition) bool {
	return tables.Handles(d) && (d.Kind == frontend.KindTable || d.Kind == frontend.KindView) && !d.Cascade
}

// define runs consecutive statements of the input as a script of their own. The earlier statements have become persistent objects,
// so they apply only through the catalog.
func (x *execution) define(ctx context.Context, list ...*frontend.Definition) error {
	session := tables.Session{Namespace: x.namespace, Cascade: list[0].Cascade}
	for _, l := range x.locals {
		session.Zone = frontend.ZoneAfter(l.Statement, session.Zone)
	}
	out, err := x.tables.Define(ctx, session, x.input.Excerpt(syntax.Span{From: list[0].Statement.At().From, To: list[len(list)-1].Statement.At().To}))
	x.out.Done, x.out.Notes = append(x.out.Done, out.GetDone()...), append(x.out.Notes, out.GetNotes()...)
	return err
}

func (x *execution) report(format string, args ...any) {
	x.out.Done = append(x.out.Done, fmt.Sprintf(format, args...))
}

// explain gives an error its position, and adds the statements that remain in effect.
func (x *execution) explain(err error) error {
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		err = &pipelines.ProblemsError{Problems: []pipelinespec.Problem{{Pos: sqlfile.Position(x.input.SQL.Text, e.Span), Message: e.Message, Hint: e.Hint}}}
	}
	if len(x.out.Done) == 0 {
		return err
	}
	done := " (completed before the error: " + strings.Join(x.out.Done, ", ") + ")"
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok {
		bad.Problems[0].Message += done
		return bad
	}
	return fmt.Errorf("%w%s", err, done)
}

func reject(at syntax.Node, hint, format string, args ...any) error {
	return &syntax.Error{Span: at.At(), Message: fmt.Sprintf(format, args...), Hint: hint}
}

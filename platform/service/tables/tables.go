// Package tables turns the statements about persistent tables, views, functions, models and catalogs into change sets.
package tables

import (
	"context"
	"errors"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Service runs such statements.
type Service struct{ changes *changesets.Service }

// New returns the service.
func New(changes *changesets.Service) *Service { return &Service{changes} }

// Session contains what the statements of a script inherit.
type Session struct {
	Namespace string
	Zone      string // empty for UTC
	// Cascade is set if the only statement has that keyword.
	Cascade bool
	// Drops contains the UIDs of the pipelines that are dropped together with the statements.
	Drops []string
}

// Define executes a script atomically, together with the changes to its dependents.
func (s *Service) Define(ctx context.Context, session Session, script *frontend.Script) (out *weirv1.DefineTablesResponse, err error) {
	err = s.changes.Retry(ctx, func() (err error) {
		out, err = s.define(ctx, session, script)
		return err
	})
	return out, err
}

func (s *Service) define(ctx context.Context, session Session, script *frontend.Script) (*weirv1.DefineTablesResponse, error) {
	d := &drafts{service: s, Session: session, script: script, state: s.changes.Deploy.Catalog(), changed: map[catalog.Object]*draft{}, renames: map[string]string{}}
	if err := d.read(ctx); err != nil {
		return nil, err
	}
	r := &changesets.Request{Namespace: d.Namespace, Drops: d.Drops, Renames: d.renames, Cascade: d.Cascade, Basis: d.state}
	for _, o := range d.order {
		r.Definitions = append(r.Definitions, d.changed[o].Definition)
	}
	if len(r.Definitions)+len(r.Drops) == 0 {
		return &weirv1.DefineTablesResponse{Done: d.done}, nil
	}
	objects, err := s.changes.Define(ctx, r)
	if err != nil {
		return nil, err
	}
	if refused := changesets.Refusal(objects); refused != nil {
		return nil, d.explain(refused, objects)
	}
	return d.report(objects), nil
}

// drafts holds the definitions as they are after the statements processed so far.
type drafts struct {
	Session
	service *Service
	script  *frontend.Script
	state   *catalog.State
	changed map[catalog.Object]*draft
	order   []catalog.Object
	renames map[string]string // see changesets.Request
	done    []string
}

// draft is the new definition of an object.
type draft struct {
	project.Definition
	by *frontend.Definition // the last statement that has changed it
}

// current returns the definition of an object. Its statement is empty if the object does not exist.
func (d *drafts) current(o catalog.Object) project.Definition {
	if c := d.changed[o]; c != nil {
		return c.Definition
	}
	if t, ok := d.state.DefinitionOf(d.Namespace, o); ok {
		return project.Definition{Object: o, View: t.View, Statement: t.Statement}
	}
	return project.Definition{Object: o}
}

// put records the new definition of an object. An empty statement drops it.
func (d *drafts) put(by *frontend.Definition, o catalog.Object, statement string) {
	if d.changed[o] == nil {
		d.order = append(d.order, o)
	}
	d.changed[o] = &draft{project.Definition{Object: o, View: by.Kind == frontend.KindView, Statement: statement}, by}
	if by.Verb == "CREATE" {
		d.changed[o].Source = d.script.Excerpt(by.Statement.At())
	}
}

func (d *drafts) say(format string, args ...any) {
	d.done = append(d.done, fmt.Sprintf(format, args...))
}

// read processes all statements. It reports errors in them as a *pipelines.ProblemsError.
func (d *drafts) read(ctx context.Context) error {
	sql := d.script.SQL
	errs := slices.Clone(sql.Errors)
	if err := sql.CheckQualifiers(sqlfile.NamespacesOf(d.state, d.Namespace)); err != nil {
		errs = append(errs, err)
	}
	for _, s := range sql.Statements {
		if len(errs) > 0 {
			break
		}
		err := d.statement(ctx, frontend.DefinitionOf(s))
		if wrong, ok := errors.AsType[*syntax.Error](err); ok {
			errs = append(errs, wrong)
		} else if err != nil {
			return err
		}
	}
	if len(errs) == 0 {
		return nil
	}
	bad := &pipelines.ProblemsError{}
	for _, e := range errs {
		bad.Problems = append(bad.Problems, d.script.ProblemAt(e))
	}
	return bad
}

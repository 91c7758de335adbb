// Package tables creates, alters and drops persistent SQL tables, views, functions, models and catalogs.
package tables

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// mostTries is the maximum number of attempts of a script that conflicts with concurrent changes to tables.
const mostTries = 5

// Options configures the service.
type Options struct {
	Node *raftmeta.Node
	// Check validates a definition, with drafts replacing the existing tables.
	Check func(ctx context.Context, namespace string, script *frontend.Script, drafts func(name string) (statement string, found bool)) error
	// Views lists the materialized views of a namespace. Typing is held from the check for a name conflict until the
	// name is in the catalog.
	Views  func(ctx context.Context, namespace string) ([]pipelines.View, error)
	Typing sync.Locker
	Module func(ctx context.Context, namespace, name string) (planner.Module, bool)
	Clock  func() time.Time
}

// Service manages persistent tables and views.
type Service struct{ options Options }

// New returns the service.
func New(o Options) *Service {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	return &Service{o}
}

// Define executes a DDL script atomically.
func (s *Service) Define(ctx context.Context, namespace string, script *frontend.Script) (*weirv1.DefineTablesResponse, error) {
	for try := 1; ; try++ {
		d := &drafts{service: s, ctx: ctx, script: script, namespace: namespace, view: s.options.Node.View(), changed: map[string]*catalog.TableChange{}}
		err := d.read()
		if err == nil {
			err = d.keep()
		}
		if err == nil {
			return &weirv1.DefineTablesResponse{Done: d.done, Notes: d.notes()}, nil
		}
		if try == mostTries || !errors.Is(err, catalog.ErrStale) {
			return nil, err
		}
	}
}

// drafts holds the tables as they are after the statements processed so far.
type drafts struct {
	service   *Service
	ctx       context.Context //nolint:containedctx // of the one call that it is made for
	script    *frontend.Script
	namespace string
	view      *catalog.State
	changed   map[string]*catalog.TableChange
	order     []string // of their names
	done      []string
}

// table returns the current draft of a table or view, or nil if it does not exist.
func (d *drafts) table(name string) *catalog.TableChange {
	if c := d.changed[name]; c != nil {
		if c.Statement == "" {
			return nil
		}
		return c
	}
	if t, ok := d.view.Table(d.namespace, name); ok {
		return &catalog.TableChange{Name: t.Name, View: t.View, Statement: t.Statement, Was: t.Changed}
	}
	return nil
}

// put records the new definition of a table. An empty statement drops the table.
func (d *drafts) put(name, statement string, view bool) {
	if d.changed[name] == nil {
		d.order = append(d.order, name)
	}
	c := &catalog.TableChange{Name: name, View: view, Statement: statement}
	if t, ok := d.view.Table(d.namespace, name); ok {
		c.Was = t.Changed
	}
	d.changed[name] = c
}

func (d *drafts) say(format string, args ...any) {
	d.done = append(d.done, fmt.Sprintf(format, args...))
}

// read processes all statements. It reports errors in them as a *pipelines.ProblemsError.
func (d *drafts) read() error {
	sql := d.script.SQL
	errs := slices.Clone(sql.Errors)
	if err := sql.CheckQualifiers(sqlfile.NamespacesOf(d.view, d.namespace)); err != nil {
		errs = append(errs, err)
	}
	for _, s := range sql.Statements {
		if len(errs) > 0 {
			break
		}
		err := d.statement(s)
		var wrong *syntax.Error
		if errors.As(err, &wrong) {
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
		bad.Problems = append(bad.Problems, pipelinespec.Problem{Pos: sqlfile.Position(sql.Text, e.Span), Message: e.Message, Hint: e.Hint})
	}
	return bad
}

// keep writes all changes to the catalog atomically.
func (d *drafts) keep() error {
	c := &catalog.DefineTables{At: d.service.options.Clock().UnixMicro(), Namespace: d.namespace}
	for _, name := range d.order {
		c.Tables = append(c.Tables, *d.changed[name])
	}
	if len(c.Tables) == 0 {
		return nil
	}
	lock := d.service.options.Typing
	lock.Lock()
	defer lock.Unlock()
	if err := d.free(); err != nil {
		return err
	}
	node := d.service.options.Node
	_, err := node.Propose(d.ctx, c)
	return err
}

// free rejects names that materialized views use.
func (d *drafts) free() error {
	views, err := d.service.options.Views(d.ctx, d.namespace)
	if err != nil {
		return fmt.Errorf("define tables: %w", err)
	}
	for i := range views {
		v := &views[i]
		if c := d.changed[v.Name]; c != nil && c.Statement != "" {
			return &pipelines.ProblemsError{Problems: []pipelinespec.Problem{{
				Pos:     pipelinespec.Pos{Line: 1, Column: 1},
				Message: fmt.Sprintf("pipeline %s already has a materialized view named %s", v.Pipeline.Name, v.Name), Hint: "choose another name for the table",
			}}}
		}
	}
	return nil
}

// notes names the views that the changes have made unreadable.
func (d *drafts) notes() (out []string) {
	for t := range d.service.options.Node.View().Tables(d.namespace) {
		if !t.View || d.changed[t.Name] != nil {
			continue
		}
		view, err := definition(t.Name, t.Statement)
		if err != nil {
			continue
		}
		for _, name := range syntax.Reads(view) {
			if d.changed[name] == nil {
				continue
			}
			if err := d.service.options.Check(d.ctx, d.namespace, frontend.ParseSQL(nil, "DESCRIBE `"+t.Name+"`"), nil); err != nil {
				out = append(out, fmt.Sprintf("view %s would become invalid: %s", t.Name, reason(err)))
			}
			break
		}
	}
	return out
}

// reason returns an error's message without its position.
func reason(err error) string {
	var bad *pipelines.ProblemsError
	if errors.As(err, &bad) {
		text := bad.Problems[0].Message
		if _, why, ok := strings.Cut(text, ": "); ok { // after the name of the stored definition
			return why
		}
		return text
	}
	return err.Error()
}

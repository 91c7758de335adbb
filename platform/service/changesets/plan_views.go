package changesets

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// planViews validates plain views, which are in dependency order. One script binds each view of a chain once, where separate
// scripts would take quadratic time. It is divided only to find the views with errors.
func (p *plan) planViews(ctx context.Context, views []*node) error {
	views = slices.DeleteFunc(slices.Clone(views), func(n *node) bool { return !p.isAffected(n) && !n.isRewritten() })
	if len(views) == 0 {
		return nil
	}
	statements := make([]string, len(views))
	for i, n := range views {
		statements[i] = n.definition.Statement
	}
	script := frontend.ParseSQL(nil, strings.Join(statements, ";\n"))
	records, err := p.check(ctx, views[0], script)
	if err == nil {
		err = p.checkAfterBackfills(ctx, script)
	}
	switch half := len(views) / 2; {
	case err != nil && half == 0:
		return p.failDefinition(ctx, views[0], err)
	case err != nil:
		if err := p.planViews(ctx, views[:half]); err != nil {
			return err
		}
		return p.planViews(ctx, views[half:])
	}
	for _, n := range views {
		if v := frontend.StoredView(n.definition.Statement); v != nil && !n.Dependent && !slices.ContainsFunc(v.Options, syntax.Option.IsRecord) {
			n.definition.Statement = v.WithReads(records.Views[n.GetName()]).String()
		}
		p.settleDefinition(n)
	}
	return p.enter(views)
}

// checkAfterBackfills rejects plain views that the backfills in progress are going to make invalid.
func (p *plan) checkAfterBackfills(ctx context.Context, views *frontend.Script) error {
	future, names := p.draft.AfterBackfills(p.Namespace)
	if len(names) == 0 {
		return nil
	}
	_, err := p.Queries.Check(ctx, future, p.Namespace, views.Append(viewProbe))
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "when the backfill of pipeline %s completes, the view is invalid: %s", strings.Join(names, " or "), bad.Problems[0].Message),
			"retry after the backfill")
	}
	return err
}

// wasInvalid reports whether a stored view has errors that the change set has not caused.
func (p *plan) wasInvalid(ctx context.Context, n *node) bool {
	_, err := p.Queries.Check(ctx, p.Deploy.NewDraft(p.before), p.Namespace, frontend.ParseSQL(nil, n.stored.Statement+viewProbe))
	return n.stored.View && errors.As(err, new(*pipelines.ProblemsError))
}

// hiddenTopic returns a topic that a stored view reads without a table, and whose name the change set gives to other rows. It
// returns an empty string if there is none.
func (p *plan) hiddenTopic(view *node) string {
	for _, o := range view.uses {
		name := nameOf(o)
		if _, isTopic := p.before.Topic(p.Namespace, name); !isTopic || !p.changed[o] {
			continue
		}
		hides := !slices.ContainsFunc(p.providers[o], func(n *node) bool {
			declaresTopic := slices.Contains(frontend.ParseSQL(nil, n.definition.Statement).Resources(), catalog.ObjectOf(catalog.ObjectTopic, name))
			return n.stored != nil || slices.Contains(n.before, o) || declaresTopic
		})
		_, recorded := cmp.Or(frontend.StoredView(view.stored.Statement), &syntax.CreateView{}).Option(syntax.ReadsPrefix + name) // then it has read a deleted view
		if hides && !recorded && slices.Contains(frontend.ParseSQL(nil, view.stored.Statement).Uses(), o) {                       // and not only after a rename
			return name
		}
	}
	return ""
}

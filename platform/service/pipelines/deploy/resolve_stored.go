package deploy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// keptPlan returns the plan with which a revision has run, or nil if it has another text or no plan continues it. Another
// build might compile other operators for the same text, and those would start without state.
func (s *Service) keptPlan(ctx context.Context, namespace string, script *frontend.Script, g *jobgraph.Graph, rev *catalog.Revision) (*pipelinespec.Pipeline, error) {
	text := script.Text()
	same := rev.Spec == jobgraph.DigestOf(text)
	if !same && (migrate.IsFormer(g) || g.KeptOperators) { // compiling an equivalent text would lose the state
		stored, err := s.StoredText(ctx, rev.Graph, rev.Spec)
		if err != nil {
			return nil, err
		}
		same = bytes.Equal(stored, text) || script.IsSQL() && syntax.SameTokens(string(stored), string(text))
	}
	if !same {
		return nil, nil //nolint:nilnil // there is none
	}
	choice, err := s.planOf(ctx, namespace, script, g, rev)
	return choice.Plan, err
}

// planOf returns the stored plan of a revision. It rebuilds the plan of an earlier release, a backup or an imported savepoint.
func (s *Service) planOf(ctx context.Context, namespace string, script *frontend.Script, g *jobgraph.Graph, rev *catalog.Revision) (migrate.Choice, error) {
	if b, err := blob.ReadRange(ctx, s.Options.Blobs, objects.Plan(rev.Graph, rev.Spec), 0, -1); err == nil {
		if stored, err := pipelinespec.Stored(b); err == nil {
			stored.Namespace.Value = namespace
			return migrate.Choice{Plan: stored}, nil
		}
	}
	ran := &definition{baseline: baseline{oldGraph: g}, namespace: namespace, script: script, spec: rev.Spec, same: g, retained: rev}
	return migrate.Choose(migrate.Pipeline{
		Graph: g, Script: script,
		Compile: func(defaults map[string]string) (*pipelinespec.Pipeline, error) {
			compiled, err := s.compile(ctx, namespace, script, defaults)
			if errors.As(err, new(*pipelines.ProblemsError)) { // a partial result counts if it continues the graph
				return compiled, nil
			}
			return compiled, err
		},
		ModuleName: func(digest string) string {
			d, _ := pipelines.ParseDigest(digest) // the planner reports an unknown module
			return pipelines.ModuleName(s.Catalog(), namespace, d)
		},
		Continues: func(f *pipelinespec.Pipeline) error {
			f.Namespace.Value = namespace
			return s.continues(ctx, ran.with(f))
		},
	})
}

// continues returns a *migrate.ChangeError unless a definition keeps all state and results of its baseline.
func (s *Service) continues(ctx context.Context, d *definition) error {
	d.pending = len(backfill.DifferencesOf(d.oldGraph)) > 0
	p, err := s.plan(ctx, d, planOptions{})
	if errors.As(err, new(*pipelines.ProblemsError)) || errors.Is(err, pipelines.ErrRefused) {
		return &migrate.ChangeError{Reason: err.Error()}
	} else if err != nil {
		return err
	}
	return unchanged(p)
}

// unchanged is like continues for a plan.
func unchanged(p *plan) error {
	c, err := compareWith(p, failures{})
	if err != nil {
		return err
	}
	if reason := c.firstChange(); reason != "" {
		return &migrate.ChangeError{Reason: reason}
	}
	return nil
}

// firstChange describes a state or a result that does not continue unchanged. It is empty if there is none.
func (c *comparison) firstChange() string {
	for _, change := range c.states {
		if k := change.GetKind(); k == weirv1.StateChange_KIND_DROPPED || k == weirv1.StateChange_KIND_INCOMPATIBLE || k == weirv1.StateChange_KIND_NEW {
			return fmt.Sprintf("state %s of %s would not continue", change.GetState(), cmp.Or(change.GetLabel(), change.GetOperator()))
		}
	}
	for _, o := range c.outcomes {
		if o.fate != continued || o.cause != "" || o.maintained != o.previous.maintained {
			return o.name + " would receive other rows"
		}
	}
	if len(c.outcomes) != len(resultsOf(c.oldGraph)) {
		return "a result would be removed"
	}
	return ""
}

// revisionOf returns the revision from which a savepoint was taken, as far as planning depends on it.
func revisionOf(state *catalog.State, sp *catalog.Savepoint, g *jobgraph.Graph) *catalog.Revision {
	rev := &catalog.Revision{Graph: sp.Graph, Spec: sp.Spec}
	for m := range state.Modules(sp.Namespace) {
		for _, v := range m.Versions {
			if pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool { return bytes.Contains(o.Config, []byte(v.Digest.String())) }) {
				rev.Modules = append(rev.Modules, v.Digest)
			}
		}
	}
	return rev
}

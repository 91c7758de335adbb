package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A canary is a revision whose functions run new code for some keys, and the previous code for all others. The graph contains
// both versions, so it is all that a worker requires. See ADR 60.

// onlyCode specifies how a canary may differ from its base revision.
var onlyCode = jobgraph.Leeway{udf.Kind: jobgraph.Config}

// wayOut is the hint for a rejected canary.
const wayOut = "omit --canary to apply the change to all keys"

// applyCanary applies the new code of a file to a share of the keys.
func (s *Service) applyCanary(ctx context.Context, p *planned, r *weirv1.ApplyPipelineRequest) error {
	what := "apply pipeline " + p.File.Name.Value
	if r.GetStopped() || r.GetBackfill() || r.GetFromSavepoint() != "" {
		return problem.Refuse(catalog.ErrInvalid, "%s: --canary cannot be combined with --stopped, --backfill or --from-savepoint", what)
	}
	return s.giveCanary(ctx, p, what, int(r.GetCanary()))
}

// giveCanary restricts a plan's new code to a share of the keys. The other keys keep their current code.
func (s *Service) giveCanary(ctx context.Context, p *planned, what string, share int) error {
	if share < 1 || share >= catalog.AllKeys {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: the canary's share of the keys is out of range (%d out of %d)", what, share, catalog.AllKeys), "specify a percentage between 0.01%% and 99.99%%; %s", wayOut)
	}
	if err := s.underCanary(p, what); err != nil {
		return err
	}
	under, err := withoutCanary(p.oldGraph)
	if err != nil {
		return err
	}
	if why := jobgraph.Unlike(under, p.Graph, onlyCode); why != "" {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: a canary can only change the code of keyed functions, but %s", what, why), "%s", wayOut)
	}
	if why := otherOptions(&p.old.Current, p.revision()); why != "" {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: a canary can only change the code of keyed functions, but the file changes the %s setting", what, strings.TrimSuffix(why, ":")), "%s", wayOut)
	}
	changed := 0
	for _, c := range jobgraph.Diff(under, p.Graph) {
		if c.State != "" || c.Fate != jobgraph.Changed {
			continue
		}
		_, was, _ := under.Operator(c.Operator)
		_, now, _ := p.Graph.Operator(c.Operator)
		if err := s.fits(ctx, was, now); err != nil {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: function %s cannot be deployed as a canary: %w", what, c.Operator, err), "%s", wayOut)
		}
		if err := setCanary(now, share, was); err != nil {
			return err
		}
		changed++
	}
	if changed == 0 {
		hint := "change the code or the config of a function first"
		if p.old.Current.Canary != 0 {
			hint = "weir pipeline rollback " + p.old.Name + " rolls back the current canary"
		}
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the function code is unchanged, so there is nothing to test", what), "%s", hint)
	}
	p.canary = share
	for _, d := range p.old.Current.Modules {
		if !slices.Contains(p.modules, d) && usesModule(p.Graph, d) {
			p.modules = append(p.modules, d)
		}
	}
	return s.settle(ctx, p)
}

// underCanary rejects a canary if there is no running code for the other keys to keep.
func (s *Service) underCanary(p *planned, what string) error {
	if p.old == nil {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the pipeline is new, so there is no previous version to process the keys outside the canary", what), "%s", wayOut)
	}
	if _, ok := s.Catalog().Successor(p.old); ok || p.old.Hidden() {
		return problem.Refuse(pipelines.ErrRefused, "%s: a backfill is in progress", what)
	}
	if !pipelines.Runs(p.old) || p.old.Desired != catalog.DesiredRunning {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: the pipeline is %s, but a canary requires a running pipeline", what, p.old.Shown()), "run weir pipeline resume %s first, or %s", p.old.Name, wayOut)
	}
	if p.old.OnTrial() && p.old.Current.Canary == 0 {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s: revision %d has not completed a checkpoint yet, so it cannot serve as the stable version", what, p.old.Current.Shown(p.old.Current.Number)),
			"retry shortly; weir pipeline status %s shows the latest checkpoint", p.old.Name)
	}
	return nil
}

// otherOptions names the job options outside the graph that differ between two revisions.
func otherOptions(was *catalog.Revision, is catalog.Revision) string {
	switch {
	case was.IntervalMs != is.IntervalMs || was.PauseMs != is.PauseMs || was.TimeoutMs != is.TimeoutMs || was.Retain != is.Retain,
		was.SavepointIntervalMs != is.SavepointIntervalMs || was.SavepointRetentionMs != is.SavepointRetentionMs:
		return "checkpoint:"
	case was.MaxRestart != is.MaxRestart:
		return "max_restarts:"
	case was.SleepMs != is.SleepMs:
		return "sleep:"
	case whoseWidth(was.Load) != whoseWidth(is.Load):
		return "parallelism:"
	}
	return ""
}

// fits returns an error if two versions of an operator's code cannot share its keys.
func (s *Service) fits(ctx context.Context, was, now *jobgraph.Operator) error {
	var functions [2]*manifest.Function
	for i, o := range []*jobgraph.Operator{was, now} {
		var c udf.Config
		if err := json.Unmarshal(o.Config, &c); err != nil {
			return fmt.Errorf("cannot read the function's configuration: %w", err)
		}
		f, err := s.function(ctx, &c)
		if err != nil {
			return err
		}
		functions[i] = f
	}
	return udf.FitsCanary(functions[1], functions[0])
}

// setCanary assigns an operator's code to a share of the keys, and the code of others to the rest.
func setCanary(now *jobgraph.Operator, share int, others *jobgraph.Operator) error {
	var c udf.Config
	canary := &udf.Canary{Share: share}
	if err := json.Unmarshal(now.Config, &c); err != nil {
		return fmt.Errorf("cannot read the configuration of function %s: %w", now.ID, err)
	}
	if err := json.Unmarshal(others.Config, &canary.Others); err != nil {
		return fmt.Errorf("cannot read the previous configuration of function %s: %w", now.ID, err)
	}
	c.Canary = canary
	b, err := json.Marshal(c)
	now.Config = b
	return err
}

// canaryOf returns the canary of an operator, or nil if all keys run the same code.
func canaryOf(o *jobgraph.Operator) *udf.Canary {
	var c udf.Config
	if o.Kind != udf.Kind || json.Unmarshal(o.Config, &c) != nil {
		return nil
	}
	return c.Canary
}

// withoutCanary returns a graph in which all keys run the code from before the canary.
func withoutCanary(g *jobgraph.Graph) (*jobgraph.Graph, error) {
	out := *g
	out.Stages = slices.Clone(g.Stages)
	for i := range out.Stages {
		ops := slices.Clone(out.Stages[i].Operators)
		for j := range ops {
			if c := canaryOf(&ops[j]); c != nil {
				b, err := json.Marshal(c.Others)
				if err != nil {
					return nil, err
				}
				ops[j].Config = b
			}
		}
		out.Stages[i].Operators = ops
	}
	return &out, nil
}

// keepCanary carries a canary over to a plan that changes only the parallelism.
func (p *planned) keepCanary() error {
	if p.shared == nil {
		return nil
	}
	for i := range p.Graph.Stages {
		for j := range p.Graph.Stages[i].Operators {
			now := &p.Graph.Stages[i].Operators[j]
			_, was, ok := p.shared.Operator(now.ID)
			if !ok {
				continue
			}
			if c := canaryOf(was); c != nil {
				b, err := json.Marshal(c.Others)
				if err != nil {
					return err
				}
				if err := setCanary(now, c.Share, &jobgraph.Operator{Config: b}); err != nil {
					return err
				}
			}
		}
	}
	for _, d := range p.old.Current.Modules {
		if !slices.Contains(p.modules, d) && onlyOthers(p.shared, d) {
			p.modules = append(p.modules, d)
		}
	}
	return nil
}

// usesModule reports whether the keys outside a canary run code from a module.
func usesModule(g *jobgraph.Graph, d catalog.Digest) bool {
	return pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool {
		c := canaryOf(o)
		return c != nil && c.Others.Module == d.String()
	})
}

// onlyOthers reports whether a graph uses a module only for the keys outside its canary.
func onlyOthers(g *jobgraph.Graph, d catalog.Digest) bool {
	return usesModule(g, d) && !pipelines.AnyOperator(g, func(o *jobgraph.Operator) bool {
		var c udf.Config
		return o.Kind == udf.Kind && json.Unmarshal(o.Config, &c) == nil && c.Module == d.String()
	})
}

// canaryLine describes the change of an operator that has or had a canary. It is empty for other operators.
func canaryLine(old, now *jobgraph.Operator) string {
	was, is := canaryOf(old), canaryOf(now)
	if was == nil && is == nil {
		return ""
	}
	without := func(o *jobgraph.Operator) (canary, others *jobgraph.Operator) {
		var c udf.Config
		if json.Unmarshal(o.Config, &c) != nil || c.Canary == nil {
			plain := &jobgraph.Operator{Config: o.Config}
			return plain, plain
		}
		rest := c.Canary.Others
		c.Canary = nil
		own, err1 := json.Marshal(c)
		other, err2 := json.Marshal(rest)
		if err1 != nil || err2 != nil {
			return o, o
		}
		return &jobgraph.Operator{Config: own}, &jobgraph.Operator{Config: other}
	}
	before, stays := without(old)
	after, others := without(now)
	switch same := physical.ChangedSettings(before, after) == ""; {
	case is == nil && same:
		return "the canary for " + pipelines.ShareText(was.Share) + " of the keys is promoted to all keys"
	case is == nil && physical.ChangedSettings(stays, after) == "":
		return "the " + pipelines.ShareText(was.Share) + " of the keys return from the canary to the stable code"
	case is == nil:
		return physical.ChangedSettings(stays, after)
	case was != nil && same:
		return fmt.Sprintf("canary share changes from %s to %s of the keys", pipelines.ShareText(was.Share), pipelines.ShareText(is.Share))
	}
	return fmt.Sprintf("for %s of the keys, %s", pipelines.ShareText(is.Share), physical.ChangedSettings(others, after))
}

package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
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

// addCanary restricts a plan's new code to a share of the keys. The other keys keep their current code.
func (s *Service) addCanary(ctx context.Context, p *plan) error {
	share := p.canary
	if share < 1 || share >= catalog.AllKeys {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "the canary's share of the keys is out of range (%d out of %d)", share, catalog.AllKeys), "specify a percentage between 0.01%% and 99.99%%; %s", wayOut)
	}
	if err := s.underCanary(p); err != nil {
		return err
	}
	under, err := withoutCanary(p.oldGraph)
	if err != nil {
		return err
	}
	if why := jobgraph.Unlike(under, p.Graph, onlyCode); why != "" {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "a canary can only change the code of keyed functions, but %s", why), "%s", wayOut)
	}
	if why := otherOptions(&p.old.Current, p.settings()); why != "" {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "a canary can only change the code of keyed functions, but the file changes the %s setting", strings.TrimSuffix(why, ":")), "%s", wayOut)
	}
	changed := 0
	for _, c := range jobgraph.Diff(under, p.Graph) {
		if c.State != "" || c.Fate != jobgraph.Changed {
			continue
		}
		_, was, _ := under.Operator(c.Operator)
		_, now, _ := p.Graph.Operator(c.Operator)
		stable, err := physical.Load[udf.Config](was)
		if err == nil {
			err = s.fits(ctx, was, now)
		}
		if err != nil {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "function %s cannot be deployed as a canary: %w", c.Operator, err), "%s", wayOut)
		}
		if err := setCanary(now, &udf.Canary{Share: share, Others: *stable}); err != nil {
			return err
		}
		changed++
	}
	if changed == 0 {
		hint := "change the code or the config of a function first"
		if p.old.Current.Canary != 0 {
			hint = "weir pipeline rollback " + p.old.Name + " rolls back the current canary"
		}
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the function code is unchanged, so there is nothing to test"), "%s", hint)
	}
	for _, d := range p.old.Current.Modules {
		if !slices.Contains(p.modules, d) && usesModule(p.Graph, d) {
			p.modules = append(p.modules, d)
		}
	}
	return nil
}

// underCanary rejects a canary if there is no running code for the other keys to keep.
func (s *Service) underCanary(p *plan) error {
	if p.old == nil {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the pipeline is new, so there is no previous version to process the keys outside the canary"), "%s", wayOut)
	}
	if _, ok := s.Catalog().Successor(p.old); ok || p.old.Hidden() {
		return problem.Refuse(pipelines.ErrRefused, "a backfill is in progress")
	}
	if !pipelines.Runs(p.old) || p.old.Desired != catalog.DesiredRunning {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the pipeline is %s, but a canary requires a running pipeline", p.old.Shown()), "run weir pipeline resume %s first, or %s", p.old.Name, wayOut)
	}
	if p.old.OnTrial() && p.old.Current.Canary == 0 {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "revision %d has not completed a checkpoint yet, so it cannot serve as the stable version", p.old.Current.Shown(p.old.Current.Number)),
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
		f, err := s.functionOf(ctx, o)
		if err != nil {
			return err
		}
		functions[i] = f
	}
	return udf.FitsCanary(functions[1], functions[0])
}

// setCanary assigns an operator's code to the canary's share of the keys.
func setCanary(o *jobgraph.Operator, canary *udf.Canary) error {
	return physical.Edit(o, func(c *udf.Config) error {
		c.Canary = canary
		return nil
	})
}

// canaryOf returns the canary of an operator, or nil if all keys run the same code.
func canaryOf(o *jobgraph.Operator) *udf.Canary {
	if c := physical.As[udf.Config](o); c != nil {
		return c.Canary
	}
	return nil
}

// withoutCanary returns a graph in which all keys run the code from before the canary.
func withoutCanary(g *jobgraph.Graph) (*jobgraph.Graph, error) {
	out := copyOperators(g)
	for o, current := range physical.Nodes[udf.Config](out) {
		if current.Canary == nil {
			continue
		}
		if err := physical.Edit(o, func(c *udf.Config) error {
			*c = current.Canary.Others
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// keepCanary carries the canary of a retained revision over, because the text does not contain the code of the other keys.
func (p *plan) keepCanary() error {
	if p.retained == nil || p.retained.Canary == 0 {
		return nil
	}
	p.canary = p.retained.Canary
	for was, c := range physical.Nodes[udf.Config](p.same) {
		if _, now, ok := p.Graph.Operator(was.ID); ok && c.Canary != nil {
			if err := setCanary(now, c.Canary); err != nil {
				return err
			}
		}
	}
	for _, d := range p.old.Current.Modules {
		if !slices.Contains(p.modules, d) && onlyOthers(p.same, d) {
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
		c := physical.As[udf.Config](o)
		return c != nil && c.Module == d.String()
	})
}

// canaryLine describes the change of an operator that has or had a canary. It is empty for other operators.
func canaryLine(old, now *jobgraph.Operator) string {
	was, is := canaryOf(old), canaryOf(now)
	if was == nil && is == nil {
		return ""
	}
	without := func(o *jobgraph.Operator) (canary, others *jobgraph.Operator) {
		c := physical.As[udf.Config](o)
		if c == nil || c.Canary == nil {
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

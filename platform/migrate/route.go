package migrate

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Route is the way in which a stored pipeline continues.
type Route string

// The routes, in order of preference.
const (
	Recompile Route = "recompile" // its text is compiled again, which keeps all state and results
	Keep      Route = "keep"      // its operators are placed again
	Backfill  Route = "backfill"  // its views are recomputed if their history is complete, and otherwise it stops
	Stop      Route = "stop"      // it stops until the user applies its text
)

// Pipeline is a stored revision without a plan.
type Pipeline struct {
	Graph  *jobgraph.Graph
	Script *frontend.Script // of the result of Text
	// Compile returns the result of today's compiler, which can be partial or nil if that rejects the text.
	Compile    func(defaults map[string]string) (*pipelinespec.Pipeline, error)
	ModuleName func(digest string) string
	// Continues places a plan after Graph. It returns a *ChangeError unless that keeps all state and results.
	Continues func(*pipelinespec.Pipeline) error
}

// ChangeError is the reason why a plan cannot continue a pipeline.
type ChangeError struct{ Reason string }

func (e *ChangeError) Error() string { return e.Reason }

// Choice is a route with its plan.
type Choice struct {
	Route Route
	// Plan is nil if the pipeline has a known wrong result. It is also nil if its operators cannot be placed again, in
	// which case the graph runs as it is.
	Plan *pipelinespec.Pipeline
	// Reason explains why an earlier route does not apply.
	Reason error
}

// Choose returns the first route that applies to a pipeline. It marks the graph if the script reveals a wrong result. Its errors are
// those of Continues.
func Choose(p Pipeline) (Choice, error) {
	compiled, err := p.Compile(p.Graph.Defaults)
	if err != nil {
		return Choice{}, err
	}
	c := Choice{Route: Recompile, Reason: &ChangeError{"its text is no longer valid"}}
	if compiled != nil {
		c.Plan = withTimeLimits(compiled, p.Graph)
		if c.Reason = p.Continues(c.Plan); c.Reason == nil {
			c.Plan, err = withFewestDefaults(p, c.Plan)
			return c, err
		} else if !errors.As(c.Reason, new(*ChangeError)) {
			return c, c.Reason
		}
	}
	if Faults(p.Graph) == nil {
		markScriptFaults(p, compiled)
	}
	if faults := Faults(p.Graph); faults != nil {
		if compiled != nil && !hasSinks(p.Graph) {
			return Choice{Route: Backfill, Reason: faults}, nil
		}
		return Choice{Route: Stop, Reason: faults}, nil
	}
	if c.Route, c.Plan = Keep, nil; !p.Script.IsSQL() {
		return c, nil
	}
	settings := compiled
	if settings == nil {
		settings = sqlfile.Settings(p.Script.SQL.Statements, p.Graph.Defaults)
	}
	plan, err := Operators(p.Graph, settings, p.ModuleName)
	if err != nil {
		c.Reason = err
		return c, nil //nolint:nilerr // the graph runs as it is
	}
	switch err := p.Continues(plan); {
	case err == nil:
		c.Plan = plan
	case errors.As(err, new(*ChangeError)):
		c.Reason = err
	default:
		return c, err
	}
	return c, nil
}

// withTimeLimits lets the sources that had no limit on future event times continue without the default one.
func withTimeLimits(compiled *pipelinespec.Pipeline, g *jobgraph.Graph) *pipelinespec.Pipeline {
	for _, c := range physical.Nodes[source.Config](g) {
		if c.MaxAheadMs > 0 {
			return compiled
		}
	}
	f := *compiled
	f.Sources = slices.Clone(f.Sources)
	for i := range f.Sources {
		if s := &f.Sources[i]; s.EventTime.MaxAhead == 0 && (s.Topic.Value != "" || s.Connector.Value == "topic") && !s.Bounded {
			s.EventTime.MaxAhead = pipelinespec.NoLimit
		}
	}
	return &f
}

func hasSinks(g *jobgraph.Graph) bool {
	for _, o := range g.Operators() {
		if o.Kind == sink.Kind && !deadletter.IsSink(o.ID) {
			return true
		}
	}
	return false
}

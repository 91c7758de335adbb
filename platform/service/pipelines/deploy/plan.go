package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// planOptions are the inputs of the plan stage that do not belong to the definition.
type planOptions struct {
	scale       planner.Scale // overrides the parallelism in the text; it can be nil
	ownSlots    int           // the slots that the text would use without scale, or 0
	discarded   []string      // operators of the baseline whose state is not to be reused
	canary      int           // the share of catalog.AllKeys that runs the new code; 0 means all
	incomplete  []string      // the names of the results that a backfill computes from a part of their input
	acceptsLoss bool          // the user accepts lost state and stale results
	intent      *Intent       // nil for a command, such as weir pipeline apply
	member      *Membership   // nil if a backfill would switch alone
}

// plan is the result of the plan stage: a job graph that is adapted to the state that it continues from.
type plan struct {
	*definition
	planOptions // with the slots and the canary that the pipeline keeps
	*planner.Plan
	modules []catalog.Digest
	sleep   time.Duration // the idle time before it sleeps; 0 means never

	unreadable map[namedState]string // why the new functions cannot read a state
	lostState  []*weirv1.StateChange // timers and suspended handlers that the new functions cannot continue
	// droppedDifferences are the IDs of the earlier sinks that will not receive the result of the last backfill.
	droppedDifferences []string

	freshness catalog.Freshness
}

// place is the only call of the planner, which places the compiled operators in a job graph.
func (s *Service) place(ctx context.Context, d *definition, o planOptions) (placed *planner.Plan, err error) {
	w := s.worldOf(ctx, d.namespace)
	w.definition, w.options = d, o
	var problems []pipelinespec.Problem
	err = s.Metered(ctx, d.namespace, func(meter *budget.Meter) (err error) {
		placed, problems, err = planner.MakeMetered(meter, d.compiled, w, o.scale)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case w.err != nil:
		return nil, w.err
	case len(problems) > 0:
		return nil, &pipelines.ProblemsError{Pipeline: d.name(), Problems: problems}
	}
	return placed, nil
}

// plan plans a definition against the current catalog. It reports errors in the text as a *ProblemsError.
func (s *Service) plan(ctx context.Context, d *definition, o planOptions) (_ *plan, err error) {
	defer func() { d.submission.attributeProblems(err) }()
	p := &plan{definition: d, planOptions: o}
	if p.Plan, err = s.place(ctx, d, o); err != nil {
		return nil, err
	}
	if d.retained == nil {
		if err := s.checkSubmission(ctx, p); err != nil {
			return nil, err
		}
	}
	for _, m := range p.Modules {
		digest, err := pipelines.ParseDigest(m)
		if err != nil {
			return nil, err
		}
		p.modules = append(p.modules, digest)
	}
	p.sleep = d.sleepsAfter()
	if err := s.adapt(ctx, p); err != nil {
		return nil, fmt.Errorf("plan pipeline %s: %w", d.name(), err)
	}
	if d.retained == nil && o.canary != 0 {
		err = s.addCanary(ctx, p)
	}
	return p, err
}

// checkSubmission does what a retained revision has already passed: it chooses the parallelism, checks names, and adds
// warnings.
func (s *Service) checkSubmission(ctx context.Context, p *plan) error {
	if err := s.keepRescaling(ctx, p); err != nil {
		return err
	}
	if err := s.checkWidest(ctx, p); err != nil {
		return err
	}
	state := s.Catalog()
	if err := p.checkTopics(state); err != nil {
		return err
	}
	if err := s.namesFree(ctx, state, p); err != nil {
		return err
	}
	retention := s.RetentionWarnings(state, pipelines.GraphUses(p.Graph).Reads, p.File.Checkpoint.Interval)
	results := resultsOf(p.Graph)
	shared, err := p.checkSharedKeys(results)
	loops, loopErr := p.rejectNew(results, topicLoops)
	p.Warnings = slices.Concat(p.Warnings, p.tolerated, retention, shared, loops)
	return cmp.Or(err, loopErr)
}

// adapt carries over from the baseline's graph what the text does not determine.
func (s *Service) adapt(ctx context.Context, p *plan) error {
	if old := p.oldGraph; old != nil {
		p.Graph.EditedState = old.EditedState
		migrate.Inherit(p.Graph, old)
	}
	if err := p.keepCanary(); err != nil {
		return err
	}
	if err := s.adoptFunctionState(ctx, p); err != nil {
		return err
	}
	p.planFreshness(s.Catalog())
	p.recordFormerDestinations()
	return p.keepDifferences()
}

// warnings collects the warnings of a request.
type warnings []pipelinespec.Problem

func (w *warnings) add(hint, format string, args ...any) {
	*w = append(*w, pipelinespec.Problem{Message: fmt.Sprintf(format, args...), Hint: hint})
}

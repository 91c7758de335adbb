package changesets

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The outcomes of planning an object.
const (
	unchanged = weirv1.ObjectChange_OUTCOME_UNCHANGED
	created   = weirv1.ObjectChange_OUTCOME_CREATED
	updated   = weirv1.ObjectChange_OUTCOME_UPDATED
	rebuilt   = weirv1.ObjectChange_OUTCOME_REBUILT
	dropped   = weirv1.ObjectChange_OUTCOME_DROPPED
	refused   = weirv1.ObjectChange_OUTCOME_REFUSED
)

// plan is the planning of one request, and its result.
//
// Invariants:
//   - before is the only version of the real catalog that it reads, so the result is valid for as long as checkCurrent passes.
//   - When a node is planned, the draft contains the new definitions of everything that it uses.
//   - A node is planned only if it is requested, or uses something in changed. All other objects are not touched.
type plan struct {
	*Service
	*Request
	before *catalog.State
	draft  *deploy.Draft

	graph
	order    [][]*node               // see graph.levels
	planned  []*node                 // in the order of planning
	changed  map[catalog.Object]bool // the definitions and materialized views whose meaning may change
	blocked  map[catalog.Object]bool // the objects that were refused
	newViews map[string]bool         // see deploy.Membership
	readsNew map[*node]bool          // the results of forceIntermediates
	forced   map[string]bool         // the pipelines that are rebuilt, although an update would suffice
	feeders  map[string]bool         // see deploy.Membership
	joint    bool                    // the backfill of the command switches together with other objects
	isolated bool                    // the pipeline of the command shares nothing with other pipelines

	newTopics   []*weirv1.CreateTopicRequest
	topics      []catalog.TopicChange
	unscheduled []string // see weirv1.StoredChangeSet
}

// plan plans a request against the current catalog. An object that cannot be changed is a refusal in the result, not an error.
func (s *Service) plan(ctx context.Context, r *Request) (*plan, error) {
	before, forced, feeders := s.Deploy.Catalog(), map[string]bool{}, map[string]bool{}
	if _, ok := before.Namespace(r.Namespace); !ok {
		return nil, errNoNamespace(r.Namespace)
	}
	for _, name := range r.rebuild {
		forced[name] = true
	}
	local := slices.Clone(r.localModules)
	for script := range r.scripts() {
		local = append(local, s.Deploy.InlineModules(r.Namespace, script)...)
	}
	ctx, err := pipelines.WithLocalModules(deploy.WithModuleVersions(ctx, r.project.GetModuleVersions()), local)
	if err != nil {
		return nil, err
	}
	for joint := false; ; {
		p := &plan{
			Service: s, Request: r, before: before, draft: s.Deploy.NewDraft(before), forced: forced, feeders: feeders, joint: joint,
			changed: map[catalog.Object]bool{}, blocked: map[catalog.Object]bool{}, newViews: map[string]bool{}, readsNew: map[*node]bool{},
		}
		if err := p.run(ctx); err != nil {
			return nil, err
		}
		known := len(forced) + len(feeders)
		joint = joint || p.requiresJointSwitch()
		if err := p.planMembers(ctx); err != nil || len(forced)+len(feeders) == known && joint == p.joint { // both sets only grow
			return p, err
		}
	}
}

// scripts yields the scripts of the request that can contain inline functions.
func (r *Request) scripts() iter.Seq[*frontend.Script] {
	return func(yield func(*frontend.Script) bool) {
		for _, d := range r.Definitions {
			if kind, _ := d.Object.Split(); kind == frontend.KindFunction && d.Source != nil && !yield(d.Source) {
				return
			}
		}
		for _, p := range r.Pipelines {
			if !yield(p.Script) {
				return
			}
		}
	}
}

func (p *plan) run(ctx context.Context) error {
	p.planSecrets()
	p.planTopics()
	if err := p.buildGraph(ctx); err != nil {
		return err
	}
	if err := p.planDrops(ctx); err != nil {
		return err
	}
	if err := p.enterDefinitions(ctx); err != nil {
		return err
	}
	p.order = p.levels()
	for _, level := range p.order {
		if err := p.planDefinitions(ctx, level); err != nil {
			return err
		}
		for _, n := range level {
			if n.isPipeline() && p.isAffected(n) {
				if err := p.planPipeline(ctx, n); err != nil {
					return err
				}
			}
		}
	}
	if err := p.planSchedules(ctx); err != nil {
		return err
	}
	if err := p.checkReaders(ctx); err != nil {
		return err
	}
	if err := p.checkMovedSinks(ctx); err != nil {
		return err
	}
	if err := p.planTopicDrops(ctx); err != nil {
		return err
	}
	p.checkOwnership()
	return nil
}

// isAffected reports whether a node has to be planned. A requested node that uses a refused one is refused instead.
func (p *plan) isAffected(n *node) bool {
	if n.GetOutcome() != weirv1.ObjectChange_OUTCOME_UNSPECIFIED {
		return false
	}
	if at := slices.IndexFunc(n.uses, func(o catalog.Object) bool { return p.blocked[o] }); at >= 0 {
		if p.block(n); !n.Dependent {
			p.refuse(n, "", "it uses %s, which is refused", nameOf(n.uses[at]))
		}
		return false
	}
	return !n.Dependent || p.usesChanged(n) || n.isPipeline() && p.forced[n.GetName()]
}

// settle records the outcome of a node.
func (p *plan) settle(n *node, outcome weirv1.ObjectChange_Outcome) {
	if n.GetOutcome() == weirv1.ObjectChange_OUTCOME_UNSPECIFIED {
		p.planned = append(p.planned, n)
	}
	n.Outcome = outcome
}

func (p *plan) block(n *node) {
	for _, o := range n.provides() {
		p.blocked[o] = true
	}
}

func (p *plan) markChanged(n *node) {
	for _, o := range n.provides() {
		p.changed[o] = true
	}
}

func (p *plan) refuse(n *node, hint, format string, args ...any) {
	p.reject(n, &weirv1.Problem{Message: fmt.Sprintf(format, args...), Hint: hint})
}

// reject refuses a node. With Cascade, a dependent keeps its definition instead.
func (p *plan) reject(n *node, problems ...*weirv1.Problem) {
	if n.Dependent && p.Cascade {
		consequence := "is invalid"
		if n.isPipeline() {
			consequence = "keeps its previous definition"
		}
		n.Warnings = []*weirv1.Problem{{Message: fmt.Sprintf("%s %s %s until you replace it: %s", n.GetKind(), n.GetName(), consequence, problems[0].GetMessage())}}
		p.markChanged(n)
		p.settle(n, unchanged)
		return
	}
	n.Problems, n.Details, n.Losses = append(n.Problems, problems...), nil, nil
	p.block(n)
	p.settle(n, refused)
}

// rejections are the errors that describe an object instead of the server.
var rejections = []error{pipelines.ErrRefused, catalog.ErrInvalid, catalog.ErrInUse, catalog.ErrLimit, catalog.ErrTooLarge, catalog.ErrExists, catalog.ErrConflict}

// fail refuses a node if an error describes it. It returns any other error.
func (p *plan) fail(n *node, err error) error {
	if (p.Statement != nil || p.command != nil) && !n.Dependent {
		return err
	}
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok {
		problems := pipelines.Problems(bad.Problems)
		for _, problem := range problems {
			if n.Dependent { // its text is in no file of the request
				problem.Line, problem.Column = 0, 0
			}
		}
		p.reject(n, problems...)
		return nil
	}
	if !slices.ContainsFunc(rejections, func(kind error) bool { return errors.Is(err, kind) }) {
		return fmt.Errorf("plan %s %s: %w", n.GetKind(), n.GetName(), err)
	}
	hint, _ := problem.HintOf(err)
	p.refuse(n, hint, "%s", problem.Message(err))
	return nil
}

// objects returns the planned objects, without the dependents that are not affected.
func (p *plan) objects() (out []*weirv1.ObjectChange) {
	for _, n := range p.planned {
		if !n.Dependent || n.GetOutcome() != unchanged || len(n.GetWarnings()) > 0 || n.GetPreview() != nil {
			out = append(out, n.ObjectChange)
		}
	}
	return out
}

// changes yields the nodes that the plan changes, or would change if it could.
func (p *plan) changes() iter.Seq[*node] {
	return func(yield func(*node) bool) {
		for _, n := range p.planned {
			if n.GetOutcome() != unchanged && !yield(n) {
				return
			}
		}
	}
}

// digest identifies the outcomes, the new definitions and the versions that they replace. It omits descriptions, which can contain
// counts, and new topics, which are created before the change set is planned for its commit.
func (p *plan) digest() string {
	var lines []string
	for n := range p.changes() {
		if n.GetKind() != catalog.ObjectTopic || n.GetOutcome() != created {
			lines = append(lines, fmt.Sprintln(n.id, n.GetOutcome(), len(n.GetLosses()), n.versions))
		}
	}
	slices.Sort(lines)
	return jobgraph.DigestOf([]byte(strings.Join(lines, ""))).String()
}

// footprint returns the objects that the plan changes, and the others that their new definitions use.
func (p *plan) footprint() (changes, reads []catalog.Object) {
	for n := range p.changes() {
		changes = append(append(changes, n.id), n.provides()...)
		if n.change != nil {
			reads = slices.Concat(reads, n.change.Script().Copies(), pipelines.ReadObjects(n.change.Reads))
		} else if n.GetOutcome() != dropped {
			reads = append(reads, slices.DeleteFunc(slices.Clone(n.uses), func(o catalog.Object) bool { return !p.exists(o) })...)
		}
	}
	slices.Sort(changes)
	slices.Sort(reads)
	return slices.Compact(changes), slices.Compact(reads)
}

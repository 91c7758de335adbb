package deploy

import (
	"cmp"
	"context"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// definition is the result of the resolve stage: everything that a plan is computed from.
type definition struct {
	baseline
	namespace string
	script    *frontend.Script // self-contained, as it is stored
	spec      catalog.Digest   // of the text
	compiled  *pipelinespec.Pipeline
	// recompiled is set if compiled is not the plan of the baseline, even if the text is the same.
	recompiled bool
	migration  migrate.Choice  // of a retained revision without a stored plan
	same       *jobgraph.Graph // the graph with which this text has run; nil if the text is new

	// retained is the revision that is planned again, with its own modules. If it is nil, the other fields apply.
	retained   *catalog.Revision
	submission submission
	submitted  *pipelinespec.Pipeline // the result of compiling it
	tolerated  []pipelinespec.Problem // errors in a text that an earlier release has accepted
	rescaling  *rescaling             // that the text does not override; nil if there is none
	sameScript bool                   // it differs from the running script only in the columns that were inferred
}

// baseline is the state that a definition continues from. The zero value describes a new pipeline.
type baseline struct {
	old      *catalog.Pipeline // the existing pipeline, or nil
	oldGraph *jobgraph.Graph   // that of the savepoint, or else that of the existing pipeline
	// readsRenamed is set if oldGraph has the new names of views, which the running tasks read under their old ones.
	readsRenamed bool
	pending      bool // the last backfill of the existing pipeline has not yet updated its sinks

	savepoint *catalog.Savepoint // to start from, or nil
	saved     *snapshot.Manifest
	positions catalog.Positions // at which the sources of the savepoint start

	replaced *jobgraph.Graph // of the pipeline that a backfill replaces, without using its state
}

// resetsPositions reports whether the sources start at the start or the end of their topics, whatever they have read.
func (b *baseline) resetsPositions() bool { return b.positions != catalog.PositionsKeep }

// continuesState reports whether there are existing state and offsets.
func (b *baseline) continuesState() bool {
	return b.savepoint != nil || b.old != nil && holdsState(b.old)
}

// hasRead reports whether a source continues from the positions of an earlier revision.
func (b *baseline) hasRead(source string) bool {
	_, _, ok := b.oldGraph.Operator(source)
	return ok && !b.resetsPositions()
}

// holdsState reports whether a pipeline has any state to lose.
func holdsState(p *catalog.Pipeline) bool {
	return p.Job.Last != nil || p.Job.Base != nil || p.Job.State.Active()
}

func (d *definition) name() string { return d.compiled.Name.Value }

// with returns the definition with another compiled form of the same text.
func (d definition) with(compiled *pipelinespec.Pipeline) *definition {
	d.compiled = compiled
	return &d
}

// fromScratch returns the definition for a backfill, which starts without state.
func (d definition) fromScratch() *definition {
	d.baseline = baseline{replaced: d.oldGraph}
	return &d
}

// asItRan returns the definition of a retained revision for that revision's own state.
func (d definition) asItRan() *definition {
	d.oldGraph = d.same
	return &d
}

// resolve returns the definition of a submitted text, which continues the pipeline with the same name. It reports errors
// in the text as a *ProblemsError.
func (s *Service) resolve(ctx context.Context, namespace string, script *frontend.Script, savepoint string, flags replanning) (*definition, error) {
	in, err := s.complete(ctx, namespace, savepoint, script, flags.backfill)
	if err != nil {
		return nil, err
	}
	in.replanning = flags
	d, err := s.define(ctx, in)
	if err != nil {
		return nil, err
	}
	return d, s.checkCredentials(ctx, d, savepoint)
}

// resolveRequest is like resolve, but also applies the flags of a request.
func (s *Service) resolveRequest(ctx context.Context, r *weirv1.ApplyPipelineRequest, script *frontend.Script) (*definition, error) {
	d, err := s.resolve(ctx, r.GetNamespace(), script, r.GetFromSavepoint(), replanning{replan: r.GetReplan() || r.GetBackfill(), backfill: r.GetBackfill()})
	if err != nil {
		return nil, fmt.Errorf("apply pipeline: %w", err)
	}
	name := d.name()
	if r.GetCanary() != 0 && (r.GetStopped() || r.GetBackfill() || r.GetFromSavepoint() != "") {
		return nil, problem.Refuse(catalog.ErrInvalid, "apply pipeline %s: --canary cannot be combined with --stopped, --backfill or --from-savepoint", name)
	}
	at, err := requestedPositions(name, r)
	if err != nil {
		return nil, err
	}
	if d.old != nil && (d.old.Current.Spec != d.spec || r.GetBackfill() || r.GetReplan()) {
		if d, err = s.afterBackfill(ctx, d); err != nil {
			return nil, fmt.Errorf("apply pipeline %s: %w", name, err)
		}
	}
	if id := r.GetFromSavepoint(); id != "" {
		return s.fromSavepoint(ctx, d, id, at)
	}
	return d, nil
}

func (s *Service) define(ctx context.Context, in submission) (_ *definition, err error) {
	defer func() { in.attributeProblems(err) }()
	d := &definition{submission: in, script: in.script, spec: jobgraph.DigestOf(in.script.Text())}
	file, tolerated, err := s.compileSubmission(ctx, in)
	if err != nil {
		return nil, err
	}
	state := s.Catalog()
	if d.namespace, err = namespaceOf(ctx, state, file, in.namespace); err != nil {
		return nil, err
	}
	file.Namespace.Value, d.submitted, d.compiled, d.tolerated = d.namespace, file, file, tolerated
	old, ok := state.PipelineNamed(d.namespace, d.name())
	if !ok {
		return d, nil
	}
	if old.Dropped {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "pipeline %s was dropped, but has not been deleted yet", d.name()), "retry, or run weir pipeline delete %s", d.name())
	}
	if old.Hidden() {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "the name %s is in use by the backfill of another pipeline", d.name()), "choose another pipeline name")
	}
	if d.oldGraph, err = s.StoredGraph(ctx, old.Current.Graph); err != nil {
		return nil, err
	}
	if d.old = old; old.Current.Spec == d.spec {
		d.same = d.oldGraph
	}
	if d, err = s.continuing(ctx, *d, d.oldGraph, &old.Current); err != nil {
		return nil, err
	}
	d.compiled = d.compiled.At(widthOf(old))
	d.rescaling = s.rescalingOf(ctx, old, d.compiled)
	d.sameScript, err = s.hasOrigin(ctx, old, &in)
	return d, err
}

// namespaceOf returns the namespace that a file or else the request specifies.
func namespaceOf(ctx context.Context, state *catalog.State, file *pipelinespec.Pipeline, requested string) (string, error) {
	own := file.Namespace
	switch caller := auth.From(ctx); {
	case own.Value == "":
	case requested != "" && requested != catalog.DefaultNamespace && requested != own.Value:
		return "", misplaced(file, own.Pos, "remove one of the two settings", "the file specifies namespace %s, but the request specifies %s", own.Value, requested)
	case !caller.Sees(own.Value):
		return "", misplaced(file, own.Pos, "remove the namespace from the file, or use another token", "the file is for namespace %s, but the token is for namespace %s", own.Value, caller.Namespace)
	}
	namespace := cmp.Or(own.Value, topics.Namespace(requested))
	if _, ok := state.Namespace(namespace); !ok {
		return "", misplaced(file, own.Pos, "create it first: weir namespace create "+namespace, "namespace %q not found", namespace)
	}
	return namespace, nil
}

// resolveRevision returns the definition of a retained revision, for the current state of its pipeline.
func (s *Service) resolveRevision(ctx context.Context, old *catalog.Pipeline, rev *catalog.Revision) (_ *definition, err error) {
	d := &definition{baseline: baseline{old: old}, namespace: old.Namespace, spec: rev.Spec, retained: rev}
	if d.oldGraph, err = s.StoredGraph(ctx, old.Current.Graph); err != nil {
		return nil, err
	}
	if d.same, err = s.StoredGraph(ctx, rev.Graph); err != nil {
		return nil, err
	}
	text, err := s.ReadObject(ctx, objects.File(rev.Spec), rev.Spec)
	if err != nil {
		return nil, fmt.Errorf("cannot read the pipeline file: %w", err)
	}
	if migrate.IsFormer(d.same) {
		text = migrate.Text(text)
		d.spec = jobgraph.DigestOf(text)
	}
	d.script = frontend.Parse(nil, text) // it was admitted when it was submitted
	if d.migration, err = s.planOf(ctx, d.namespace, d.script, d.same, rev); err != nil {
		return nil, err
	}
	if d.compiled = d.migration.Plan; d.compiled != nil {
		return d, nil
	}
	if d.compiled, err = s.compile(ctx, d.namespace, d.script, d.same.Defaults); err == nil {
		d.recompiled, d.compiled.Namespace.Value = true, d.namespace
	}
	return d, err
}

// afterBackfill lets the last backfill of a pipeline complete, and returns a definition that records whether it has.
func (s *Service) afterBackfill(ctx context.Context, d *definition) (_ *definition, err error) {
	next := *d
	next.pending, err = s.backfill.AwaitCompletion(ctx, d.namespace, d.old.Name)
	return &next, err
}

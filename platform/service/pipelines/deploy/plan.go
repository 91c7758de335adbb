package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planned is a file that can be applied.
type planned struct {
	*planner.Plan
	namespace string
	text      []byte
	encoded   []byte // the graph as it is stored
	graph     catalog.Digest
	spec      catalog.Digest
	modules   []catalog.Digest
	old       *catalog.Pipeline // the existing pipeline; nil if it is new
	oldGraph  *jobgraph.Graph
	// savepoint is the savepoint to start from, if any. oldGraph is then the savepoint's graph.
	savepoint *catalog.Savepoint
	saved     *snapshot.Manifest
	// unreadable holds the reason for each state that the new functions cannot read.
	unreadable map[namedState]string
	lost       []*weirv1.StateChange  // timers that the functions no longer have
	sleep      time.Duration          // the idle time before it sleeps; 0 means never
	built      *backfill.StagingGraph // the graph of a successor until the cutover; nil if it runs its final graph immediately
	fileSlots  int                    // the slots that its file specifies, if it uses a different number; otherwise 0
	rescaling  *rescaling             // that the file does not override; nil if there is none
	canary     int                    // the share of catalog.AllKeys that runs its code; 0 means all
	shared     *jobgraph.Graph        // the graph whose canary a rescale keeps; nil if there is none
	elsewhere  bool                   // sources begin at their topics' start or end, whatever their positions were
	declined   error                  // why a backfill does not start automatically, although the edit would allow it
	obstacle   error                  // why --backfill would be rejected, if that was checked
	pending    bool                   // the last backfill has not yet updated the sinks
	replan     bool                   // it moves to the latest plan version
	accepted   bool                   // the user accepts lost state and stale results
	failed     failures               // of the running pipeline, if they matter
	discarded  []string               // operators of oldGraph whose state is not to be reused

	// sameScript is set if the script differs from the running one only in the columns that were inferred.
	sameScript bool
	// backfillIgnored is set if --backfill was requested, but no result requires it.
	backfillIgnored bool

	replaced     *jobgraph.Graph // of the pipeline that this backfill replaces
	separateLogs bool            // the cluster does not support CDC sources that share a connection
}

// plan parses a file and plans it against the current catalog. It reports errors in the file as a *ProblemsError.
func (s *Service) plan(ctx context.Context, namespace, text string, replan bool) (*planned, error) {
	known := s.worldOf(ctx, topics.Namespace(namespace))
	typed := frontend.Typed([]byte(text), known.Module)
	if known.err != nil {
		return nil, known.err
	}
	whole := typed
	if frontend.IsSQL(typed) {
		whole = frontend.WithDefinitions(typed, tablesOf(known.state, known.namespace))
	}
	version, err := s.planVersion(ctx, known.namespace, whole, replan)
	if err != nil {
		return nil, err
	}
	var p *planned
	inferred, err := s.Infer(ctx, known.namespace, whole)
	origin := originComment(whole, inferred)
	if err == nil {
		p, err = s.planText(ctx, namespace, string(inferred)+origin, version)
	}
	if err == nil {
		err = s.compareOrigins(ctx, p, origin)
	}
	if err == nil {
		p.replan = replan
		p.warnOfChangedJoins()
	}
	var bad *pipelines.ProblemsError
	if errors.As(err, &bad) {
		bad.Problems = frontend.AttributeProblems(typed, whole, bad.Problems)
	}
	return p, err
}

// planText plans a self-contained text, as it is stored, with the plan version that applies unless the text sets one.
func (s *Service) planText(ctx context.Context, namespace, text string, version planversion.Version) (*planned, error) {
	file, problems, err := s.Compile(ctx, topics.Namespace(namespace), []byte(text), version)
	if err != nil {
		return nil, err
	}
	if len(problems) > 0 {
		running := s.runningPlan(ctx, namespace, file, []byte(text), version)
		if running == nil {
			return nil, &pipelines.ProblemsError{Pipeline: nameOf(file), Problems: problems}
		}
		file = running // an earlier release accepted the text, so its problems are only warnings
	}
	p := &planned{namespace: topics.Namespace(namespace), text: []byte(text)}
	if own := file.Namespace; own.Value != "" {
		if namespace != "" && namespace != catalog.DefaultNamespace && namespace != own.Value {
			return nil, misplaced(file, own.Pos, "remove one of the two settings", "the file specifies namespace %s, but the request specifies %s", own.Value, namespace)
		}
		if caller := auth.From(ctx); !caller.Sees(own.Value) {
			return nil, misplaced(file, own.Pos, "remove the namespace from the file, or use another token", "the file is for namespace %s, but the token is for namespace %s", own.Value, caller.Namespace)
		}
		p.namespace = own.Value
	}
	file.Namespace.Value = p.namespace
	state := s.Catalog()
	if _, ok := state.Namespace(p.namespace); !ok {
		return nil, misplaced(file, file.Namespace.Pos, "create it first: weir namespace create "+p.namespace, "namespace %q not found", p.namespace)
	}
	if err := s.recall(ctx, state, p, file.Name.Value); err != nil {
		return nil, err
	}
	if p.old != nil {
		appending, err := s.keepAppending(ctx, file, p.text, p.oldGraph, p.old.Current.Spec)
		if err != nil {
			return nil, err
		}
		file = s.kept(ctx, appending, p.text, p.old.Current.Graph, p.old.Current.Spec).At(widthOf(p.old))
		s.recallRescaling(ctx, p, file)
	}
	if err := s.make(ctx, state, p, file); err != nil {
		return nil, err
	}
	if err := deadLetterTopic(state, p); err != nil {
		return nil, err
	}
	if err := functionTopics(state, p); err != nil {
		return nil, err
	}
	if err := s.namesFree(ctx, state, p); err != nil {
		return nil, err
	}
	p.Warnings = append(p.Warnings, problems...)
	p.Warnings = append(p.Warnings, s.RetentionWarnings(state, pipelines.GraphUses(p.Graph).Reads, file.Checkpoint.Interval)...)
	p.warnAboutSharedKeys()
	p.warnAboutTopicLoops()
	if err := s.finish(ctx, p); err != nil {
		return nil, err
	}
	return p, s.recallFailures(ctx, p)
}

// recall loads the existing pipeline and its graph.
func (s *Service) recall(ctx context.Context, state *catalog.State, p *planned, name string) (err error) {
	old, ok := state.PipelineNamed(p.namespace, name)
	if !ok {
		return nil
	}
	if old.Hidden() {
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "the name %s is in use by the backfill of another pipeline", name), "choose another pipeline name")
	}
	p.old = old
	p.oldGraph, err = s.StoredGraph(ctx, old.Current.Graph)
	return err
}

// make plans the file for the state that it continues from.
func (s *Service) make(ctx context.Context, state *catalog.State, p *planned, file *pipelinespec.Pipeline) error {
	same, err := s.graphOf(ctx, state, p.namespace, file.Name.Value, p.text)
	if err != nil {
		return err
	}
	w := &world{ctx: func() context.Context { return ctx }, state: state, namespace: p.namespace, store: s.Options.Modules, same: same, before: p.oldGraph, discarded: p.discarded, elsewhere: p.elsewhere}
	w.replaced, w.separateLogs = p.replaced, p.separateLogs
	plan, problems := planner.Make(file, w)
	if w.err != nil {
		return w.err
	}
	if len(problems) > 0 {
		return &pipelines.ProblemsError{Pipeline: file.Name.Value, Problems: problems}
	}
	p.Plan = plan
	return cmp.Or(p.keepRescaling(w), p.widest(file, w))
}

// remake plans the file again after a change to what it continues from.
func (s *Service) remake(ctx context.Context, p *planned) error {
	if err := s.make(ctx, s.Catalog(), p, p.File); err != nil {
		return err
	}
	return s.finish(ctx, p)
}

// graphOf returns the graph with which the same file already runs, or nil if the file is new or has changed.
func (s *Service) graphOf(ctx context.Context, state *catalog.State, namespace, name string, text []byte) (*jobgraph.Graph, error) {
	old, ok := state.PipelineNamed(namespace, name)
	if !ok || old.Current.Spec != jobgraph.DigestOf(text) {
		return nil, nil
	}
	return s.StoredGraph(ctx, old.Current.Graph)
}

// finish computes what is stored.
func (s *Service) finish(ctx context.Context, p *planned) error {
	p.spec, p.modules = jobgraph.DigestOf(p.text), nil
	for _, m := range p.Modules {
		d, err := pipelines.ParseDigest(m)
		if err != nil {
			return err
		}
		p.modules = append(p.modules, d)
	}
	p.sleep = p.sleepsAfter(s.Catalog())
	if err := p.keepCanary(); err != nil {
		return err
	}
	return s.settle(ctx, p)
}

// settle adapts the graph to the state that it continues from, which oldGraph describes, and encodes it.
func (s *Service) settle(ctx context.Context, p *planned) error {
	p.Graph.EditedState = p.oldGraph != nil && p.oldGraph.EditedState
	err := s.adopt(ctx, p)
	if err == nil {
		p.markIncomplete()
		p.recordFormerDestinations()
		err = cmp.Or(p.keepDifferences(), p.encode())
	}
	return about("plan pipeline "+p.File.Name.Value, err)
}

func (p *planned) encode() (err error) {
	p.encoded, err = jobgraph.Encode(p.Graph)
	p.graph = jobgraph.DigestOf(p.encoded)
	return err
}

// deadLetterTopic checks that the dead-letter topic, if it exists, can store dead letters.
func deadLetterTopic(state *catalog.State, p *planned) error {
	if p.DeadLetters == "" {
		return nil
	}
	t, ok := state.Topic(p.namespace, p.DeadLetters)
	switch {
	case ok && t.Layout != catalog.LayoutFrames:
		return misplaced(p.File, p.File.DeadLetters.Pos, "set dead_letters: to a new topic name; the topic is created automatically",
			"dead-letter topic %s has layout %s, but the frames layout is required", t.Name, t.Layout)
	case ok && t.Streams > 1:
		return misplaced(p.File, p.File.DeadLetters.Pos, "set dead_letters: to a new topic name; the topic is created automatically",
			"dead-letter topic %s has %d streams, but one stream is required", t.Name, t.Streams)
	case !pipelinespec.ValidName(p.DeadLetters):
		return misplaced(p.File, p.File.DeadLetters.Pos, fmt.Sprintf("use letters, digits, _ and -, starting with a letter, up to %d characters", pipelinespec.MaxNameBytes),
			"invalid topic name %q", p.DeadLetters)
	}
	return nil
}

func misplaced(f *pipelinespec.Pipeline, at pipelinespec.Pos, hint, format string, args ...any) error {
	return &pipelines.ProblemsError{Pipeline: nameOf(f), Problems: []pipelinespec.Problem{{Pos: at, Message: fmt.Sprintf(format, args...), Hint: hint}}}
}

func nameOf(f *pipelinespec.Pipeline) string {
	if f == nil {
		return ""
	}
	return f.Name.Value
}

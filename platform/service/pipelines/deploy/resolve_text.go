package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// submission is a script or a pipeline file that a client has sent.
type submission struct {
	namespace string           // as requested; it can be empty
	script    *frontend.Script // as it is stored
	origin    string           // the comment that ends the script; see originComment
	// typed and withTables are the script before and after the definitions of persistent tables were appended.
	typed, withTables *frontend.Script
	catalog           *catalog.State // from which those definitions were copied

	replanning
}

// replanning contains the flags of a request that determine how its text is compiled.
type replanning struct {
	replan   bool // compile the text even if the pipeline already runs it
	backfill bool // no state is reused
}

// complete makes a SQL script self-contained, so that a revision does not change with the catalog or with external
// systems. It adds the types of UDFs, the definitions of persistent tables, and inferred columns. This is the only
// place that changes a text.
func (s *Service) complete(ctx context.Context, namespace, savepoint string, script *frontend.Script, backfill bool) (submission, error) {
	known := s.worldOf(ctx, topics.Namespace(namespace))
	meter, done := s.planningMeter(ctx, known.namespace)
	defer done()
	in := submission{namespace: namespace, catalog: known.state, typed: script.WithMeter(meter).Typed(known.Module)}
	if known.err != nil {
		return in, known.err
	}
	if in.withTables = in.typed; script.IsSQL() {
		defined := in.typed.WithDefinitions(tablesOf(known.state, known.namespace), frontend.ObjectsOf(known.state, known.namespace))
		var err error
		if in.withTables, err = s.withViewTables(ctx, known.namespace, defined); err != nil {
			return in, err
		}
		in.withTables = in.withTables.WithTopicTables(in.typed, func(name string) bool {
			_, ok := known.state.Topic(known.namespace, name)
			return ok
		})
		if problems := in.withTables.QualifierProblems(known.state, known.namespace); problems != nil {
			return in, &pipelines.ProblemsError{Pipeline: script.Name(), Problems: in.typed.AttributeProblems(in.withTables, problems)}
		}
	}
	previous, err := s.previousScript(ctx, known.namespace, savepoint, in.withTables)
	if err != nil {
		return in, err
	}
	inferred, err := s.InferAfter(ctx, known.namespace, in.withTables, previous, backfill)
	if err != nil {
		in.attributeProblems(err)
		return in, err
	}
	in.origin = originComment(in.withTables, inferred)
	in.script = inferred.Append(in.origin)
	return in, nil
}

// outdated reports whether a definition has changed since the script received its copy.
func (in *submission) outdated(now *catalog.State, namespace string, copies []catalog.Object) bool {
	return in.catalog != nil && slices.ContainsFunc(copies, func(o catalog.Object) bool {
		was, existed := in.catalog.DefinitionOf(namespace, o)
		is, exists := now.DefinitionOf(namespace, o)
		return existed && (!exists || is.Changed != was.Changed)
	})
}

// withViewTables declares the materialized views of other pipelines that a script reads by name.
func (s *Service) withViewTables(ctx context.Context, namespace string, script *frontend.Script) (_ *frontend.Script, err error) {
	list := sync.OnceValues(func() ([]pipelines.View, error) { return s.Views(ctx, namespace) })
	own := sync.OnceValue(script.Name)
	completed := script.WithViewTables(func(name string) string {
		views, unreadable := list()
		for i := range views {
			if v := &views[i]; v.Name == name && v.Pipeline.Name != own() {
				return sqlfile.ViewTable(&v.Config, v.Key)
			}
		}
		err = unreadable
		return ""
	})
	return completed, err
}

// previousScript returns the stored script of the savepoint, or else of the pipeline that a script updates. It returns an empty
// script if there is none, or if the script infers nothing.
func (s *Service) previousScript(ctx context.Context, namespace, savepoint string, script *frontend.Script) (_ *frontend.Script, err error) {
	var text []byte
	if script.MayInfer() || script.MayCollate() {
		state := s.Catalog()
		if sp, ok := state.Savepoint(savepoint); ok && sp.Namespace == namespace {
			text, err = s.StoredText(ctx, sp.Graph, sp.Spec)
		} else if p, ok := state.PipelineNamed(namespace, script.Name()); ok {
			text, err = s.StoredText(ctx, p.Current.Graph, p.Current.Spec)
		}
	}
	return frontend.Parse(nil, text), err
}

// attributeProblems makes the problems of a *ProblemsError in an appended definition name their table.
func (in *submission) attributeProblems(err error) {
	if bad, ok := errors.AsType[*pipelines.ProblemsError](err); ok && in.typed != nil {
		bad.Problems = in.typed.AttributeProblems(in.withTables, bad.Problems)
	}
}

// originComment returns the comment that ends a stored script and identifies the script before inference. It is empty if
// nothing was inferred.
func originComment(script, inferred *frontend.Script) string {
	if script.SQL.Text == inferred.SQL.Text {
		return ""
	}
	return fmt.Sprintf("\n-- Digest of the script without inferred columns: %.16s\n", jobgraph.DigestOf(script.Text()))
}

// hasOrigin reports whether a pipeline runs a script that differs from a submission only in what was inferred.
func (s *Service) hasOrigin(ctx context.Context, p *catalog.Pipeline, in *submission) (bool, error) {
	if in.origin == "" {
		return false, nil
	}
	running, err := s.StoredText(ctx, p.Current.Graph, p.Current.Spec)
	return bytes.HasSuffix(running, []byte(in.origin)) || bytes.Equal(running, in.withTables.Text()), err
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

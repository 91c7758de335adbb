package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// rewritten names the sinks to topics that both graphs have, and that would write something else.
func rewritten(from, to *jobgraph.Graph) (names []string) {
	before := backfill.SinksTo(from)
	for topic, sinks := range backfill.SinksTo(to) {
		for _, o := range sinks {
			at := slices.IndexFunc(before[topic], func(b *jobgraph.Operator) bool { return b.ID == o.ID })
			if at >= 0 && origin(from, o.ID) != origin(to, o.ID) {
				names = append(names, resultName(o))
			}
		}
	}
	slices.Sort(names)
	return names
}

// origin is all that the rows of an operator are made by, back to the sources.
func origin(g *jobgraph.Graph, id string) string {
	var all []string
	seen := map[*jobgraph.Operator]bool{}
	var visit func(stage, at int)
	visit = func(stage, at int) {
		o := &g.Stages[stage].Operators[at]
		if seen[o] {
			return
		}
		seen[o] = true
		all = append(all, o.ID+" "+string(o.Config))
		for _, port := range o.Upstream {
			if port.Operator >= 0 {
				visit(stage, port.Operator)
				continue
			}
			for _, e := range g.Edges {
				if e.To == g.Stages[stage].ID && e.Input == port.Output {
					visit(int(e.From), e.Operator)
				}
			}
		}
	}
	for i := range g.Stages {
		for j := range g.Stages[i].Operators {
			if g.Stages[i].Operators[j].ID == id {
				visit(i, j)
			}
		}
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

// renewable refuses what would not fit together at the hand-over. It gives the topics that
// both pipelines write.
func (s *Service) renewable(ctx context.Context, p *planned) ([]*catalog.Topic, error) {
	refuse := func(hint, format string, args ...any) ([]*catalog.Topic, error) {
		return nil, misplaced(p.File, pipelinefile.Pos{Line: 1, Column: 1}, hint, "cannot backfill the output topics: "+format, args...)
	}
	state := s.Catalog()
	var out []*catalog.Topic
	reads := pipelines.GraphUses(p.Graph).Reads
	before := backfill.SinksTo(p.oldGraph)
	for _, key := range slices.Sorted(maps.Keys(backfill.SinksTo(p.Graph))) {
		if len(before[key]) == 0 {
			continue
		}
		namespace, name, _ := strings.Cut(key, "/")
		t, ok := state.Topic(namespace, name)
		if !ok {
			return nil, fmt.Errorf("topic %s was deleted: %w", key, catalog.ErrNotFound)
		}
		if namespace != p.namespace {
			return refuse("apply the pipeline in that namespace", "topic %s belongs to another namespace", key)
		}
		if slices.Contains(reads, key) {
			return refuse("use different topics for input and output", "the pipeline also reads topic %s", name)
		}
		users, err := s.Users(ctx, namespace, name)
		if err != nil {
			return nil, err
		}
		for _, other := range users.Writers {
			if other != p.File.Name.Value {
				return refuse("write to a separate topic from each pipeline", "pipeline %s also writes to topic %s, and its records would be lost", other, name)
			}
		}
		out = append(out, t)
	}
	if len(out) == 0 {
		return nil, nil
	}
	twice := slices.Sorted(slices.Values(pipelines.GraphUses(p.oldGraph).Reads))
	for i := range twice {
		if i > 0 && twice[i] == twice[i-1] {
			return refuse("use --allow-dropped-state to apply the change without the earlier input", "the pipeline reads topic %s with several sources, whose positions may differ", twice[i])
		}
	}
	return out, nil
}

// warnOfReaders adds a warning for each pipeline that reads a backfilled topic, because it keeps its old results.
func (s *Service) warnOfReaders(ctx context.Context, p *planned, renewed []*catalog.Topic) error {
	for _, t := range renewed {
		users, err := s.Users(ctx, t.Namespace, t.Name)
		if err != nil {
			return err
		}
		for _, reader := range users.Readers {
			p.Warnings = append(p.Warnings, pipelinefile.Problem{Hint: recomputeHint,
				Message: fmt.Sprintf("pipeline %s reads topic %s and keeps what it computed from the old records", reader, t.Name)})
		}
	}
	return nil
}

const recomputeHint = "to recompute an unchanged pipeline, delete it and apply it again, with an empty destination"

// startsAtEnd reports whether an operator is a source that skips the existing records of its topic.
func startsAtEnd(o *jobgraph.Operator) bool {
	var c struct {
		Options struct {
			Start string `json:"start"`
		} `json:"options"`
	}
	if o.Kind != source.Kind || json.Unmarshal(o.Config, &c) != nil {
		return false
	}
	return c.Options.Start == string(jetstream.Latest) || c.Options.Start == "end"
}

// build makes the topics of a successor and its graph. What it is to run in the end stays p's.
func (s *Service) build(ctx context.Context, p *planned, old *catalog.Pipeline, renewed []*catalog.Topic) error {
	to := map[string]string{}
	for _, t := range renewed {
		suffix := fmt.Sprintf("-built-%d", s.Catalog().Incarnations()+1)
		name := t.Name[:min(len(t.Name), catalog.MaxNameBytes-len(suffix), pipelinefile.MaxNameBytes-len(suffix))] + suffix
		made, err := s.Options.Topics.CreateBeginning(ctx, t, name)
		if err != nil {
			return fmt.Errorf("create backfill topic for %s: %w", t.Name, err)
		}
		to[catalog.Key(t.Namespace, t.Name)] = catalog.Key(made.Namespace, made.Name)
	}
	theirs, err := s.backfill.SourcePositions(ctx, old)
	if err != nil {
		return err
	}
	holds, err := backfill.HoldsAt(theirs)
	if err != nil {
		return err
	}
	p.built, err = backfill.Stage(p.encoded, to, holds)
	return err
}

// refuseBuilt is for changes of a successor that would have it write where it may not yet.
func refuseBuilt(what string, p *catalog.Pipeline) error {
	if p.Succeeds == nil || p.Succeeds.Graph.IsZero() {
		return nil
	}
	return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s pipeline %s: it is a backfill in progress", what, p.Name), "wait until the backfill completes: weir pipeline status %s", p.Name)
}

package deploy

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// namesFree rejects function types and view names that another pipeline in the namespace uses.
func (s *Service) namesFree(ctx context.Context, state *catalog.State, p *plan) error {
	if err := s.typesFree(ctx, state, p); err != nil {
		return err
	}
	return s.viewsFree(ctx, state, p)
}

// typesFree rejects function types that another pipeline in the namespace runs, because an address would have two owners.
func (s *Service) typesFree(ctx context.Context, state *catalog.State, p *plan) error {
	if p.Messages == "" {
		return nil
	}
	other, taken, err := s.TypeTaken(ctx, state, p.namespace, p.name(), p.Graph)
	if err != nil || other == "" {
		return err
	}
	return misplaced(p.File, typePos(p.File, taken), fmt.Sprintf("use the types: setting to exclude the type from one of the pipelines, or delete the "+
		"other pipeline: weir pipeline delete %s", other),
		"pipeline %s already runs function type %s", other, taken)
}

// typePos returns the position at which a file selects a function type.
func typePos(f *pipelinespec.Pipeline, name string) pipelinespec.Pos {
	for _, t := range f.Functions.Types {
		if t.Value == name {
			return t.Pos
		}
	}
	for _, r := range f.Functions.Remote {
		for _, t := range r.Types {
			if t.Value == name {
				return t.Pos
			}
		}
	}
	return f.Functions.Pos
}

// viewsFree rejects view names that another pipeline in the namespace uses.
func (s *Service) viewsFree(ctx context.Context, state *catalog.State, p *plan) error {
	mine, err := pipelines.ViewsOf(p.Graph)
	if err != nil {
		return err
	}
	for _, v := range mine {
		if t, ok := state.Table(p.namespace, v.Name); ok {
			return misplaced(p.File, pipelinespec.Pos{Line: 1, Column: 1}, "rename one of them; SHOW TABLES in weir sql lists the existing names", "a persistent table or view named %s already exists", t.Name)
		}
	}
	other, taken, err := s.ViewTaken(ctx, state, p.namespace, p.name(), p.Graph)
	if err != nil || other == "" {
		return err
	}
	return misplaced(p.File, pipelinespec.Pos{Line: 1, Column: 1}, fmt.Sprintf("rename the view, or delete the other pipeline: weir pipeline delete %s", other),
		"pipeline %s already has a materialized view %s", other, taken)
}

// checkTopics rejects a plan whose internal topics cannot be used.
func (p *plan) checkTopics(state *catalog.State) error {
	return cmp.Or(deadLetterTopic(state, p), functionTopics(state, p))
}

// deadLetterTopic checks that the dead-letter topic, if it exists, can store dead letters.
func deadLetterTopic(state *catalog.State, p *plan) error {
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
	case jetstream.CheckName(p.DeadLetters) != nil || !pipelinespec.ValidName(strings.ReplaceAll(p.DeadLetters, ".", "_")):
		return misplaced(p.File, p.File.DeadLetters.Pos, fmt.Sprintf("use letters, digits, dots, _ and -, starting with a letter, up to %d characters", pipelinespec.MaxNameBytes),
			"invalid topic name %q", p.DeadLetters)
	}
	return nil
}

// functionTopics rejects a pipeline whose internal topics belong to another owner.
func functionTopics(state *catalog.State, p *plan) error {
	if p.Messages == "" {
		return nil
	}
	for _, t := range pipelines.FunctionTopics(p.name()) {
		if found, ok := state.Topic(p.namespace, t.Name); ok && found.System != t.System {
			return misplaced(p.File, p.File.Name.Pos, "rename the pipeline, or delete the topic",
				"the stateful functions of pipeline %s require the topic name %s, but a topic with that name already exists", p.name(), t.Name)
		}
	}
	return nil
}

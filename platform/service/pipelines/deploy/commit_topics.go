package deploy

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// letterEntry returns the command that creates the dead-letter topic together with the pipeline, if a catalog entry is sufficient.
func (s *Service) letterEntry(p *plan) catalog.Command {
	if p.DeadLetters == "" {
		return nil
	}
	return s.Options.Topics.SystemEntry(p.namespace, p.DeadLetters, topics.SystemDeadLetters, s.Options.Letters)
}

// makeTopics creates the topics that a plan requires and that are not created elsewhere.
func (s *Service) makeTopics(ctx context.Context, p *plan, letters bool) error {
	if p.DeadLetters != "" && letters {
		if _, err := s.Options.Topics.CreateSystem(ctx, p.namespace, p.DeadLetters, topics.SystemDeadLetters, s.Options.Letters); err != nil {
			return fmt.Errorf("cannot create the dead-letter topic: %w", err)
		}
	}
	if p.Messages == "" {
		return nil
	}
	for _, t := range pipelines.FunctionTopics(p.name()) {
		if _, err := s.Options.Topics.CreateSystem(ctx, p.namespace, t.Name, t.System, catalog.Retention{MaxAgeMs: t.Retention.Milliseconds()}); err != nil {
			return fmt.Errorf("cannot create topic %s for stateful functions: %w", t.Name, err)
		}
	}
	return nil
}

// functionsReturn reports whether a pipeline has stateful functions again after running without them. Their state and their
// read position were dropped with them, so they start with new topics. While the last checkpoint belongs to a revision with
// functions, nothing has been dropped.
func (p *plan) functionsReturn() bool {
	if p.Messages == "" || p.old == nil || p.savepoint != nil || len(pipelines.FunctionTypes(p.oldGraph)) > 0 {
		return false
	}
	last := p.old.Job.Last
	return last != nil && p.old.Current.Covers(last.Revision)
}

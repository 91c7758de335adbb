package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// viewChange is what a decision does to the views of a pipeline and to its dependencies on other views.
type viewChange struct {
	before, after []pipelines.View
	reads         []pipelines.ViewRead
}

func (c *viewChange) empty() bool { return len(c.before)+len(c.after)+len(c.reads) == 0 }

func (s *Service) viewChangeOf(ctx context.Context, d *decision) (c viewChange, err error) {
	if old, ok := s.Catalog().PipelineNamed(d.namespace, d.name()); ok {
		if c.before, err = s.ViewsOfPipeline(ctx, old); err != nil {
			return c, err
		}
	}
	if c.after, err = pipelines.ViewsOf(d.Graph); err != nil {
		return c, err
	}
	c.reads, err = pipelines.ViewReadsOf(d.Graph)
	return c, err
}

// checkDependencies rejects a change that creates a cycle of views or breaks a reader. With cascade, it adds a warning for each
// broken reader instead. The caller holds Typing until the change is in the catalog.
func (s *Service) checkDependencies(ctx context.Context, d *decision, c *viewChange) error {
	if c.empty() {
		return nil
	}
	state := s.Catalog()
	current, err := s.ViewReads(ctx, state, d.namespace)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(current), func(r pipelines.ViewRead) bool { return r.Reader.Name == d.name() })
	planned := slices.Concat(others, c.reads)
	for _, v := range c.after {
		if pipelines.DependentViews(planned, v.Name)[v.Name] && !pipelines.DependentViews(current, v.Name)[v.Name] {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot change pipeline %s: view %s would depend on itself", d.name(), v.Name),
				"remove the cycle; SHOW PIPELINES lists the views that each pipeline reads")
		}
	}
	var broken []string
	for _, r := range others {
		if reason := r.BrokenBy(c.before, c.after); reason != "" {
			broken = append(broken, fmt.Sprintf("pipeline %s (%s)", r.Reader.Name, reason))
		}
	}
	if broken = append(slices.Compact(broken), pipelines.BrokenViews(state, d.namespace, c.before, c.after)...); len(broken) > 0 && !d.cascade {
		return problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot change pipeline %s: the change would break %s", d.name(), strings.Join(broken, ", ")),
			"change or delete the readers first, or add --cascade (in SQL, CASCADE before AS) and change them afterward")
	}
	for _, reader := range broken {
		d.warnings.add("apply the reader again with a matching query", "the change breaks %s", reader)
	}
	if err := s.checkDeclaredViews(ctx, state, d, c.reads, current); err != nil {
		return err
	}
	return s.checkPendingViews(ctx, state, d, c.reads)
}

// checkDeclaredViews rejects a new table that does not fit the view that it reads, unless it fits the result of a backfill in
// progress. The view does not have to exist yet.
func (s *Service) checkDeclaredViews(ctx context.Context, state *catalog.State, d *decision, reads, current []pipelines.ViewRead) error {
	for _, r := range reads {
		if slices.ContainsFunc(current, func(old pipelines.ViewRead) bool {
			return old.Reader.Name == d.name() && old.View == r.View && old.Columns.Equal(r.Columns) && slices.Equal(old.Key, r.Key)
		}) {
			continue
		}
		var reasons []string // for each version of the view
		for p := range state.Pipelines(d.namespace) {
			if p.Succeeded || p.Name == d.name() {
				continue
			}
			views, err := s.ViewsOfPipeline(ctx, p)
			if err != nil {
				return err
			}
			if at := slices.IndexFunc(views, func(v pipelines.View) bool { return v.Name == r.View }); at >= 0 {
				reasons = append(reasons, r.Misfit(&views[at]))
			}
		}
		if len(reasons) > 0 && !slices.Contains(reasons, "") {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s", d.name(), reasons[0]),
				"declare the table as SHOW CREATE TABLE %s shows it", r.View)
		}
	}
	return nil
}

// checkPendingViews rejects dependencies that a backfill in progress is going to break.
func (s *Service) checkPendingViews(ctx context.Context, state *catalog.State, d *decision, reads []pipelines.ViewRead) error {
	for next := range state.HiddenPipelines() {
		if next.Namespace != d.namespace || next.Succeeds == nil {
			continue
		}
		old, ok := state.Pipeline(next.Succeeds.UID)
		if !ok {
			continue
		}
		before, err := s.ViewsOfPipeline(ctx, old)
		if err != nil {
			return err
		}
		after, err := s.ViewsOfPipeline(ctx, next)
		if err != nil {
			return err
		}
		for _, r := range reads {
			if reason := r.BrokenBy(before, after); reason != "" {
				return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot change pipeline %s: when the backfill of pipeline %s completes, %s", d.name(), old.Name, reason),
					"retry after the backfill; weir pipeline status %s shows its progress", next.Name)
			}
		}
	}
	return nil
}

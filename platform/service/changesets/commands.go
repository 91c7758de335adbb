package changesets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A command, such as weir pipeline apply, a rollback or a migration, changes one pipeline. Its flags give consent in advance, so it
// arrives with its decision, and the change set plans only the dependents. Commands do not take turns, because most of them concern
// unrelated pipelines.

func commandRequest(c *deploy.Change) *Request {
	return &Request{Namespace: c.Namespace(), Cascade: c.Cascade, command: c}
}

// Commit implements deploy.ChangeSets. It returns when a backfill has started.
func (s *Service) Commit(ctx context.Context, c *deploy.Change) (out deploy.Committed, err error) {
	if err = s.Deploy.Options.Node.RequireFormat(ctx); err != nil {
		return out, fmt.Errorf("apply pipeline %s: %w", c.Name(), err)
	}
	a := s.newApplying(commandRequest(c), func(*plan) error { return nil })
	err = a.run(ctx)
	if busy, ok := errors.AsType[*pipelines.BusyError](err); ok && busy.ChangeSet.State == catalog.ChangeSetSwitched { // its client may consider it done
		if _, err = s.await(ctx, c.Namespace(), busy.ChangeSet.ID); err == nil {
			err = a.run(ctx)
		}
	}
	switch {
	case errors.Is(err, errRefused):
		return out, PipelineRefusal(c.Name(), a.plan.objects(), "change or delete the readers first, or add --cascade and change them afterward")
	case errors.As(err, new(*pipelines.BusyError)):
		return out, fmt.Errorf("cannot change pipeline %s: %w", c.Name(), err)
	case err != nil:
		return out, err
	}
	out = deploy.Committed{Unchanged: a.unchanged, Dependents: a.plan.dependents(), Warnings: a.warnings}
	state := s.Deploy.Catalog()
	if p, ok := state.PipelineNamed(c.Namespace(), c.Name()); ok {
		if next, building := state.Successor(p); building && c.Rebuilds() {
			p = next
		}
		out.UID = p.UID
	}
	return out, nil
}

// PlanDependents implements deploy.ChangeSets.
func (s *Service) PlanDependents(ctx context.Context, c *deploy.Change) ([]*weirv1.ObjectChange, error) {
	p, err := s.plan(ctx, commandRequest(c))
	if err != nil {
		return nil, err
	}
	return p.dependents(), nil
}

func (p *plan) dependents() []*weirv1.ObjectChange {
	return slices.DeleteFunc(p.objects(), func(o *weirv1.ObjectChange) bool { return !o.GetDependent() })
}

// PipelineRefusal returns the error for the change of one pipeline whose plan contains a Refusal. hint applies if a dependent is refused.
func PipelineRefusal(name string, objects []*weirv1.ObjectChange, hint string) error {
	if at := slices.IndexFunc(objects, func(o *weirv1.ObjectChange) bool { return !o.GetDependent() && o.GetOutcome() == refused }); at >= 0 {
		cause := objects[at].GetProblems()[0]
		return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot change pipeline %s: %s", name, cause.GetMessage()),
			"%s", cmp.Or(cause.GetHint(), "SHOW PIPELINES lists the views that each pipeline reads"))
	}
	return problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot change pipeline %s: the change would break %s", name, BrokenDependents(objects)), "%s", hint)
}

// addCommand adds the pipeline of a command to the graph. It reports whether the other objects are required, which would make the
// cost of every command grow with its namespace.
func (p *plan) addCommand(ctx context.Context) (hasDependents bool, err error) {
	c := p.command
	n := p.node(catalog.ObjectOf(catalog.ObjectPipeline, c.Name()))
	n.script, n.uses, n.after = c.Script(), slices.Concat(c.Script().Copies(), pipelines.ReadObjects(c.Reads)), pipelines.ViewObjects(c.Views)
	n.existing, _ = p.before.PipelineNamed(p.Namespace, c.Name())
	var old pipelines.Uses
	if n.existing != nil {
		if old, err = p.Deploy.UsesOf(ctx, n.existing); err != nil {
			return false, err
		}
	}
	before := old.Views()
	n.before, p.isolated = pipelines.ViewObjects(before), len(before)+len(c.Views)+len(c.Reads) == 0 && !c.HasFunctions() && !c.Rebuilds()
	reshaped := reshapedViews(before, c.Views)
	return len(old.Workflows) > 0 || len(reshaped) > 0 && (n.existing != nil || slices.ContainsFunc(reshaped, p.namesTopic)), nil
}

// planCommand enters the decision of a command. Its backfill becomes a member only if other objects switch with it.
func (p *plan) planCommand(ctx context.Context, n *node) (err error) {
	c := p.command
	if !c.Undecided {
		err = p.draft.Revalidate(ctx, c)
	}
	if err == nil && p.joint {
		c, err = p.draft.AsMember(ctx, c, new(p.membership(n)))
	}
	if err == nil {
		err = p.adoptChange(ctx, n, c)
	}
	n.member = p.joint
	return err
}

// requiresJointSwitch reports whether the backfill of a command has to be planned again as a member.
func (p *plan) requiresJointSwitch() bool {
	return p.command != nil && p.command.Rebuilds() && slices.ContainsFunc(slices.Collect(p.changes()), func(n *node) bool { return n.Dependent })
}

// DeletePipeline deletes a pipeline that is not running, and warns of the objects that use its views.
func (s *Service) DeletePipeline(ctx context.Context, r *weirv1.DeletePipelineRequest) (*weirv1.DeletePipelineResponse, error) {
	p, err := s.Deploy.Find("delete", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	var warnings []string
	if !p.Hidden() {
		views, _ := s.Deploy.ViewsOfPipeline(ctx, p) // a damaged pipeline must not prevent a deletion
		objects := pipelines.ViewObjects(views)
		if err := pipelines.CheckChangeSets(s.Deploy.Catalog(), p.Namespace, append(objects, catalog.ObjectOf(catalog.ObjectPipeline, p.Name)), nil); err != nil {
			return nil, fmt.Errorf("cannot delete pipeline %s: %w", p.Name, err)
		}
		for _, view := range objects {
			plain, readers, _ := s.Dependents(ctx, p.Namespace, []catalog.Object{view})
			for _, reader := range readers {
				warnings = append(warnings, fmt.Sprintf("pipeline %s reads view %s, and cannot run until that view exists again", reader.Name, nameOf(view)))
			}
			for _, name := range plain {
				warnings = append(warnings, fmt.Sprintf("view %s reads view %s, and is invalid until that view exists again", name, nameOf(view)))
			}
		}
	}
	out, err := s.Deploy.Delete(ctx, r)
	if err == nil && !r.GetValidateOnly() {
		out.Warnings = append(out.Warnings, warnings...)
	}
	return out, err
}

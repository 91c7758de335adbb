package changesets

import (
	"context"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// begin stores the objects of the plan, and creates its catalog entry. The caller holds Typing, unless the plan is
// isolated and uses no definitions.
func (a *applying) begin(ctx context.Context, set *catalog.ChangeSet) error {
	p := a.plan
	a.Deploy.Naming().Lock()
	defer a.Deploy.Naming().Unlock()
	if a.Deploy.ResourcesDeletedSince(p.before, p.Namespace) {
		return problem.Refuse(catalog.ErrStale, "a secret or a module of namespace %s was deleted concurrently; retry", p.Namespace)
	}
	begin := &catalog.BeginChangeSet{ChangeSet: *set}
	commands, err := a.preparePipelines(ctx, begin)
	if err != nil {
		return err
	}
	changes := &begin.ChangeSet.Switch
	for n := range p.changes() {
		if n.retirement != nil {
			changes.Retirements = append(changes.Retirements, *n.retirement)
		} else if n.isDefinition() {
			changes.Tables = append(changes.Tables, n.tableChange(p.before, p.Namespace))
		}
	}
	if changes.Pins, err = p.pins(ctx); err != nil {
		return err
	}
	if changes.Claims = p.claims(); p.project != nil || len(begin.Members) > 0 {
		if begin.ChangeSet.Contents, err = a.storeContents(ctx); err != nil {
			return err
		}
	}
	begin.At = a.Deploy.Now()
	if err := a.propose(ctx, append(commands, begin)); err != nil || p.command != nil && a.id == 0 {
		return err
	}
	select {
	case a.started <- struct{}{}:
	default:
	}
	return failpoint.Hit(failpoint.ChangeSetBegun)
}

// propose enters the commands that create dead-letter topics, and then the change set.
func (a *applying) propose(ctx context.Context, commands []catalog.Command) error {
	var outcomes []raftmeta.Outcome
	for chunk := range slices.Chunk(commands, catalog.MaxEntryCommands) {
		some, err := a.Deploy.Options.Node.ProposeAll(ctx, chunk...)
		if err != nil {
			return err
		}
		outcomes = append(outcomes, some...)
	}
	begun := outcomes[len(outcomes)-1]
	if a.id, a.unchanged = begun.Result.Number, begun.Result.Unchanged; begun.Err != nil || !slices.ContainsFunc(outcomes, func(o raftmeta.Outcome) bool { return o.Err != nil }) {
		return begun.Err
	}
	for n := range a.plan.changes() { // a topic was created concurrently, or this reports the error
		if len(n.preceding) > 0 {
			if err := a.Deploy.CreateTopics(ctx, n.change); err != nil {
				return err
			}
		}
	}
	return nil
}

// preparePipelines adds the commands of the changed pipelines to begin. It returns the commands that create their
// dead-letter topics.
func (a *applying) preparePipelines(ctx context.Context, begin *catalog.BeginChangeSet) ([]catalog.Command, error) {
	nodes := slices.DeleteFunc(slices.Collect(a.plan.changes()), func(n *node) bool { return n.change == nil })
	if len(nodes) == 0 {
		return nil, nil
	}
	if err := a.Deploy.Options.Topics.CheckSpace(); err != nil && a.plan.command == nil { // a command can be what frees space
		return nil, err
	}
	err := each(nodes, func(n *node) (err error) {
		n.preceding, n.command, err = a.Deploy.Prepare(ctx, n.change, n.member && n.existing == nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	var preceding []catalog.Command
	for _, n := range nodes {
		if preceding = append(preceding, n.preceding...); n.waits {
			n.command.Desired = catalog.DesiredStopped
		}
		if n.member {
			begin.Members = append(begin.Members, *n.command)
		} else {
			begin.ChangeSet.Switch.Pipelines = append(begin.ChangeSet.Switch.Pipelines, *n.command)
		}
	}
	return preceding, nil
}

// storeContents stores the project with the modules that it runs, for a rollback, and a summary of the plan.
func (a *applying) storeContents(ctx context.Context) (catalog.Digest, error) {
	p := a.plan
	contents := &weirv1.StoredChangeSet{Project: proto.CloneOf(p.project), Objects: a.created, Unscheduled: p.unscheduled}
	for n := range p.changes() {
		contents.Objects = append(contents.Objects, &weirv1.ObjectChange{Kind: n.GetKind(), Name: n.GetName(), Outcome: n.GetOutcome(), File: n.GetFile(), Losses: n.GetLosses(), Dependent: n.Dependent})
	}
	if p.project != nil {
		versions := map[string]string{}
		for _, n := range p.planned {
			if n.change != nil && !n.Dependent {
				maps.Copy(versions, p.moduleVersions(n.change.Modules()))
			} else if n.script != nil {
				maps.Copy(versions, p.moduleVersions(n.existing.Current.Modules))
			}
		}
		maps.Copy(versions, p.project.GetModuleVersions())
		contents.Project.ModuleVersions = versions
	}
	b, err := proto.Marshal(contents)
	if err != nil {
		return catalog.Digest{}, err
	}
	digest := jobgraph.DigestOf(b)
	return digest, a.Deploy.PutObject(ctx, objects.File(digest), b)
}

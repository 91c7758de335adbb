package changesets

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func (n *node) isSchedule() bool { return n.GetKind() == catalog.ObjectSchedule }

// planSchedules plans the schedules after all pipelines, whose workflows they start.
func (p *plan) planSchedules(ctx context.Context) error {
	starters := map[string]*node{} // by address
	for _, n := range p.nodes {
		if !n.isSchedule() || n.GetOutcome() == dropped {
			continue
		}
		s := scheduleOf(n.definition.Statement)
		if other := starters[s.Workflow]; other != nil {
			p.refuse(n, "give each schedule its own workflow ID", "schedule %s also starts workflow %s", other.GetName(), s.Workflow)
			continue
		}
		starters[s.Workflow] = n
		if err := p.planSchedule(ctx, n, s); err != nil {
			return fmt.Errorf("plan schedule %s: %w", n.GetName(), err)
		}
	}
	for _, n := range p.nodes {
		if n.isSchedule() && n.stored != nil && starters[scheduleOf(n.stored.Statement).Workflow] == nil {
			p.unscheduled = append(p.unscheduled, scheduleOf(n.stored.Statement).Workflow)
		}
	}
	return nil
}

func (p *plan) planSchedule(ctx context.Context, n *node, s schedule) error {
	if invalid := s.check(p.Deploy.Options.Clock()); invalid != nil && !n.Dependent {
		p.refuse(n, "", "%v", invalid)
		return nil
	}
	at := s.address()
	old, err := hostOf(ctx, p.Deploy.NewDraft(p.before).Service.Service, p.Namespace, at.Type)
	if err != nil {
		return err
	}
	host, err := hostOf(ctx, p.draft.Service.Service, p.Namespace, at.Type)
	switch {
	case err != nil || n.Dependent && (host != nil || old == nil):
		return err
	case host == nil && len(p.blocked) > 0: // its pipeline may have been refused
		return nil
	case host == nil:
		p.refuse(n, "correct the address, or remove the schedule", "no pipeline has a workflow of type %s", at.Type)
		return nil
	}
	p.settleDefinition(n)
	continues := old != nil && old.UID == host.UID && len(p.byID[catalog.ObjectOf(catalog.ObjectPipeline, old.Name)].GetLosses()) == 0
	if continues {
		run, err := p.Workflows.RunAt(ctx, old, at)
		switch {
		case err != nil:
			return err
		case run != nil && !run.Ended() && !run.OfProject():
			p.refuse(n, "choose another ID, or run: weir function workflow cancel "+s.Workflow, "workflow %s was started by other means, and has not ended", s.Workflow)
			return nil
		case n.GetOutcome() == unchanged && (s.isSetIn(run) || !pipelines.Runs(old)): // a stopped pipeline has not read the command
			return nil
		}
	}
	if n.Details = []string{fmt.Sprintf("starts workflow %s at %q", s.Workflow, s.Cron)}; n.GetOutcome() == unchanged {
		n.Details = append(n.Details, "is set again, because the workflow was canceled or its state is discarded")
		p.settle(n, updated)
	}
	return nil
}

package changesets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/cron"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Workflows reads and changes the schedules in the state of pipelines.
type Workflows interface {
	RunAt(ctx context.Context, p *catalog.Pipeline, at functions.Address) (*functions.Run, error)
	SetSchedule(ctx context.Context, p *catalog.Pipeline, at functions.Address, c *functions.RunCommand, value []byte) error
}

// schedule is the stored definition of a schedule. It switches with the other definitions. Its timer is part of the workflow's state,
// which follows after the switch.
type schedule struct {
	Workflow string `json:"workflow"`
	Cron     string `json:"cron"`
	TimeZone string `json:"time_zone,omitempty"`
	JSON     string `json:"json,omitempty"`
}

func scheduleDefinition(s *weirv1.ProjectSchedule) project.Definition {
	statement, _ := json.Marshal(schedule{s.GetWorkflow(), s.GetCron(), s.GetTimeZone(), s.GetJson()}) // plain data
	return project.Definition{Object: catalog.ObjectOf(catalog.ObjectSchedule, s.GetName()), Statement: string(statement)}
}

func scheduleOf(statement string) (s schedule) {
	_ = json.Unmarshal([]byte(statement), &s) // check rejects the result
	return s
}

// address returns the zero address if the schedule is invalid.
func (s schedule) address() functions.Address {
	at, _ := functions.ParseAddress(s.Workflow)
	return at
}

func (s schedule) check(now time.Time) error {
	if _, err := functions.ParseAddress(s.Workflow); err != nil {
		return err
	}
	times, err := cron.Parse(s.Cron, s.TimeZone)
	if err != nil {
		return err
	}
	if _, ok := times.Next(now); !ok {
		return fmt.Errorf("the cron expression %q matches no date", s.Cron)
	}
	if s.JSON != "" && !json.Valid([]byte(s.JSON)) {
		return errors.New("its value is not valid JSON")
	}
	return nil
}

// command returns the command that sets the schedule, or removes it if it has no cron expression.
func (s schedule) command() *functions.RunCommand {
	key := functions.ScheduleKeyPrefix + jobgraph.DigestOf(fmt.Appendf(nil, "%q", []string{s.Cron, s.TimeZone, s.JSON})).String()[:32]
	return &functions.RunCommand{Schedule: true, Key: key, Typename: functions.JSONTypename, Null: s.JSON == "", Cron: s.Cron, TimeZone: s.TimeZone}
}

// isSetIn reports whether the command would not change a run, which can be nil.
func (s schedule) isSetIn(r *functions.Run) bool {
	if active := r != nil && !r.Ended() && r.OfProject() && r.Due != 0; !active || s.Cron == "" {
		return active == (s.Cron != "")
	}
	return r.Key == s.command().Key
}

// hostOf returns the pipeline that has a type of workflow, or nil.
func hostOf(ctx context.Context, in *pipelines.Service, namespace, workflow string) (*catalog.Pipeline, error) {
	for p := range in.Catalog().Pipelines(namespace) {
		if p.Hidden() {
			continue
		}
		if u, err := in.UsesOf(ctx, p); err != nil || slices.Contains(u.Workflows, workflow) {
			return p, err
		}
	}
	return nil, nil //nolint:nilnil // there is none
}

// setSchedules sends the schedules of a change set to their workflows, once per leader. It describes a schedule that has not
// reached a checkpoint yet.
func (b *build) setSchedules(ctx context.Context, set *catalog.ChangeSet) (waitsFor string, _ error) {
	if !b.scheduled {
		all, err := b.schedulesOf(ctx, set)
		if err != nil {
			return "", err
		}
		b.pending = nil
		for _, s := range all {
			switch p, err := hostOf(ctx, b.Deploy.Service, set.Namespace, s.address().Type); {
			case err != nil:
				return "", err
			case p != nil: // otherwise, the schedule has ended with its pipeline
				if err := b.Workflows.SetSchedule(ctx, p, s.address(), s.command(), []byte(s.JSON)); err != nil {
					return "", err
				}
				b.pending = append(b.pending, s)
			}
		}
		b.scheduled = true
	}
	for ; len(b.pending) > 0; b.pending = b.pending[1:] {
		s := b.pending[0]
		p, err := hostOf(ctx, b.Deploy.Service, set.Namespace, s.address().Type)
		if err != nil {
			return "", err
		}
		if p == nil || !pipelines.Runs(p) {
			continue
		}
		if run, err := b.Workflows.RunAt(ctx, p, s.address()); err != nil || !s.isSetIn(run) {
			return "the schedule of workflow " + s.Workflow + " has not reached a checkpoint", err
		}
	}
	return "", nil
}

// schedulesOf returns the schedules that a change set removes or sets.
func (b *build) schedulesOf(ctx context.Context, set *catalog.ChangeSet) (all []schedule, _ error) {
	changed := slices.DeleteFunc(slices.Clone(set.Changes), func(o catalog.Object) bool {
		kind, _ := o.Split()
		return kind != catalog.ObjectSchedule
	})
	if len(changed) == 0 {
		return nil, nil
	}
	contents, err := b.contentsOf(ctx, set)
	for _, workflow := range contents.GetUnscheduled() {
		all = append(all, schedule{Workflow: workflow})
	}
	for _, o := range changed {
		if t, ok := b.Deploy.Catalog().DefinitionOf(set.Namespace, o); ok {
			all = append(all, scheduleOf(t.Statement))
		}
	}
	return all, err
}

package changesets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The intervals between two rounds of Run.
const (
	idleInterval     = time.Second
	buildingInterval = 100 * time.Millisecond
	pausedInterval   = 10 * time.Millisecond // while a pipeline pauses for a cutover
)

// settleLimit is how long a change set that has switched waits for its pipelines, before it completes regardless. It waits as
// long again for its schedules.
const settleLimit = 2 * time.Minute

// Run drives the active change sets while this node leads, until ctx is canceled. Every step is one catalog entry, so a new leader
// continues where the previous one stopped.
func (s *Service) Run(ctx context.Context) {
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { s.recordViews(ctx) })
	background.Go(func() { s.rollBackProjects(ctx) })
	builds := map[key]*build{}
	for interval := idleInterval; ; {
		select {
		case <-ctx.Done():
			return
		case <-s.started:
		case <-time.After(interval):
		}
		if interval = idleInterval; s.Deploy.Options.Node.Leads() {
			builds, interval = s.round(ctx, builds)
		} else {
			clear(builds)
		}
	}
}

// round takes one step of each active change set, and returns what it has learned and the time until the next round.
func (s *Service) round(ctx context.Context, known map[key]*build) (builds map[key]*build, interval time.Duration) {
	builds, interval = map[key]*build{}, idleInterval
	var steps sync.WaitGroup
	for set := range s.Deploy.Catalog().ActiveChangeSets("") {
		k := key{set.Namespace, set.ID}
		b := cmp.Or(known[k], &build{Service: s, key: k, members: map[string]*member{}})
		builds[k] = b
		steps.Go(func() {
			step := b.step
			if set.State == catalog.ChangeSetSwitched {
				step = b.complete
			}
			err := panics.Catch(func() (err error) {
				b.waitsFor, err = step(ctx, set)
				return err
			})
			if err != nil && !errors.Is(err, catalog.ErrStale) {
				b.waitsFor = err.Error()
			}
		})
	}
	steps.Wait()
	waitsFor := map[key]string{}
	for k, b := range builds {
		if waitsFor[k], interval = b.waitsFor, min(interval, buildingInterval); b.paused {
			interval = pausedInterval
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waitsFor = waitsFor
	return builds, interval
}

// complete ends a change set that has switched, after it has changed its schedules and topics.
func (b *build) complete(ctx context.Context, set *catalog.ChangeSet) (waitsFor string, err error) {
	s := b.Service
	if waitsFor = s.unsettled(ctx, set.Namespace, set.Changes); waitsFor != "" && s.Deploy.Now()-set.Since < settleLimit.Microseconds() {
		return waitsFor, nil
	}
	var failures []string
	if waitsFor, err = b.setSchedules(ctx, set); waitsFor != "" || err != nil {
		if s.Deploy.Now()-set.Since < 2*settleLimit.Microseconds() {
			return waitsFor, err
		}
		if err != nil {
			waitsFor = problem.Message(err)
		}
		failures = append(failures, waitsFor)
	}
	for _, c := range set.Topics {
		if err := s.changeTopic(ctx, set.Namespace, c); ctx.Err() != nil || !s.Deploy.Options.Node.Leads() {
			return "", err
		} else if err != nil {
			failures = append(failures, problem.Message(err))
		}
	}
	state := s.Deploy.Catalog()
	for p := range changedPipelines(state, set.Namespace, set.Changes) {
		if failed, ok := state.TakenBack(p); ok && p.Current.Applied >= set.Since {
			failures = append(failures, fmt.Sprintf("pipeline %s was rolled back automatically: %s", p.Name, failed.Failed.Text))
		}
		if err := s.Backfills.Retention(p.UID); err != nil {
			failures = append(failures, fmt.Sprintf("%s; it stays stopped until you run weir pipeline delete %s --accept-data-loss", problem.Message(err), p.Name))
		}
	}
	return "", s.end(ctx, key{set.Namespace, set.ID}, catalog.ChangeSetApplied, strings.Join(failures, "; "))
}

func changedPipelines(state *catalog.State, namespace string, changes []catalog.Object) iter.Seq[*catalog.Pipeline] {
	return func(yield func(*catalog.Pipeline) bool) {
		for _, o := range changes {
			kind, name := o.Split()
			if p, ok := state.PipelineNamed(namespace, name); ok && kind == catalog.ObjectPipeline && !yield(p) {
				return
			}
		}
	}
}

// unsettled describes a changed pipeline whose previous definition still has an effect. It is empty if there is none.
func (s *Service) unsettled(ctx context.Context, namespace string, changes []catalog.Object) string {
	state := s.Deploy.Catalog()
	for p := range changedPipelines(state, namespace, changes) {
		if replaced, ok := state.PipelineNamed(namespace, p.Name+backfill.Suffix); p.Dropped && s.Backfills.Retention(p.UID) == nil || ok && replaced.Succeeded {
			return "the previous version of pipeline " + p.Name + " is being deleted"
		}
		if p.Job.State.Active() && !p.Current.Covers(p.Job.Revision) {
			return "pipeline " + p.Name + " is switching to its new revision"
		}
		if pending, _ := s.Backfills.HasDifferences(ctx, p); pending && pipelines.Runs(p) { // the pipeline reports an unreadable checkpoint
			return "pipeline " + p.Name + " is correcting its sinks"
		}
	}
	return ""
}

func (s *Service) changeTopic(ctx context.Context, namespace string, c catalog.TopicChange) (err error) {
	topics := s.Deploy.Options.Topics
	switch t, ok := s.Deploy.Catalog().Topic(namespace, c.Name); {
	case !ok || t.Incarnation != c.Incarnation: // it is not the project's topic anymore
	case c.Delete:
		_, err = topics.Delete(ctx, &weirv1.DeleteTopicRequest{Namespace: namespace, Name: c.Name})
	default:
		_, err = topics.Update(ctx, &weirv1.UpdateTopicRequest{Namespace: namespace, Name: c.Name, MaxAgeMs: new(uint64(c.Retention.MaxAgeMs)), MaxBytes: new(uint64(c.Retention.MaxBytes))})
	}
	return err
}

func (s *Service) end(ctx context.Context, k key, state catalog.ChangeSetState, failure string) error {
	failure = strings.ToValidUTF8(failure[:min(len(failure), catalog.MaxChangeSetErrorBytes)], "")
	_, err := s.Deploy.Options.Node.Propose(ctx, &catalog.EndChangeSet{At: s.Deploy.Now(), Namespace: k.namespace, ID: k.id, State: state, Error: failure})
	return err
}

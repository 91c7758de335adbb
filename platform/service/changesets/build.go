package changesets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// nearFor is how long a member counts as near its original after it was. Under load, it falls behind between its rounds.
const nearFor = 10 * time.Second

// build is what the leader knows about a change set beyond the catalog. A new leader learns it again within a few rounds.
type build struct {
	*Service
	key
	members  map[string]*member // by UID
	paused   bool               // an original pauses for the cutover
	waitsFor string

	scheduled bool       // the schedules have been sent
	pending   []schedule // the sent schedules that no checkpoint contains yet
}

// member is a pipeline that a change set builds.
type member struct {
	backfill.Standing
	*catalog.Pipeline
	inputs  []*member // the members whose views it reads
	near    time.Time // when it last was near its original; zero if it never was
	arrival uint64    // the checkpoint with which it has arrived, or 0
}

// step advances all members, and switches if they are ready.
func (b *build) step(ctx context.Context, set *catalog.ChangeSet) (waitsFor string, err error) {
	all, err := b.observe(ctx)
	if err != nil {
		return "", err
	}
	if failure := failureOf(set, all); failure != "" {
		return "", b.end(ctx, b.key, catalog.ChangeSetFailed, failure)
	}
	if slices.ContainsFunc(all, func(m *member) bool { return b.Backfills.Overdue(m.Pipeline) }) {
		clear(b.members)
		return "", each(all, func(m *member) error { return b.Backfills.Abandon(ctx, m.Pipeline) })
	}
	until := b.limit(all)
	if err := each(all, func(m *member) error { return b.advance(ctx, m, until) }); err != nil {
		return "", err
	}
	if err := b.noteArrivals(ctx, all); err != nil {
		return "", err
	}
	if slowest := slices.MinFunc(all, func(x, y *member) int { return cmp.Compare(x.Phase, y.Phase) }); slowest.Phase < backfill.Ready {
		return "pipeline " + slowest.Name + ": " + cmp.Or(slowest.WaitsFor, "it is catching up"), nil
	}
	return "", b.switchOver(ctx, all)
}

// observe returns the members with their current catalog entries.
func (b *build) observe(ctx context.Context) (all []*member, _ error) {
	producers := map[string]*member{}
	b.paused = false
	for _, p := range b.Deploy.Catalog().Members(b.namespace, b.id) {
		m := cmp.Or(b.members[p.UID], &member{})
		b.members[p.UID], m.Pipeline, all = m, p, append(all, m)
		b.paused = b.paused || p.Succeeds.Halted != 0
		views, err := b.Deploy.ViewsOfPipeline(ctx, p)
		if err != nil {
			return nil, err
		}
		for i := range views {
			producers[views[i].Name] = m
		}
	}
	for _, m := range all {
		uses, err := b.Deploy.UsesOf(ctx, m.Pipeline)
		if err != nil {
			return nil, err
		}
		m.inputs = nil
		for _, r := range uses.ViewReads {
			if input := producers[r.View]; input != nil && !r.IsPrevious() {
				m.inputs = append(m.inputs, input)
			}
		}
	}
	return all, nil
}

// failureOf returns why a change set can never switch, or an empty string.
func failureOf(set *catalog.ChangeSet, all []*member) string {
	if len(all) < set.Members {
		return "one of its backfills was deleted"
	}
	for _, m := range all {
		if m.Job.State == catalog.JobFailed {
			return fmt.Sprintf("pipeline %s failed: %s", m.Name, cmp.Or(m.Job.Error, &catalog.JobError{}).Text)
		}
	}
	return ""
}

// limit returns the phase that no member may leave yet.
func (b *build) limit(all []*member) backfill.Phase {
	switch {
	case !slices.ContainsFunc(all, func(m *member) bool { return m.arrival == 0 }):
		return backfill.Ready
	case b.paused || !slices.ContainsFunc(all, func(m *member) bool { return time.Since(m.near) > nearFor }):
		return backfill.Arrived
	}
	return backfill.Near
}

// maxConcurrentPipelines limits the pipelines of a change set that are prepared or advanced concurrently.
const maxConcurrentPipelines = 16

// each calls do concurrently for all pipelines, and returns the first error.
func each[T any](pipelines []T, do func(T) error) error {
	var group errgroup.Group
	group.SetLimit(maxConcurrentPipelines)
	for _, p := range pipelines {
		group.Go(func() error { return panics.Catch(func() error { return do(p) }) })
	}
	return group.Wait()
}

// advance takes the next step of a member. It starts a member when its inputs have caught up.
func (b *build) advance(ctx context.Context, m *member, until backfill.Phase) (err error) {
	if m.Desired == catalog.DesiredRunning || m.Job.Attempt > 0 {
		m.Standing, err = b.Backfills.Advance(ctx, m.Pipeline, until)
		return err
	}
	if at := slices.IndexFunc(m.inputs, func(input *member) bool { return input.near.IsZero() }); at >= 0 {
		m.WaitsFor = "it starts when pipeline " + m.inputs[at].Name + " has caught up"
		return nil
	}
	_, err = b.Deploy.Options.Node.Propose(ctx, &catalog.SetDesired{At: b.Deploy.Now(), UID: m.UID, Desired: catalog.DesiredRunning})
	return err
}

// noteArrivals records the progress of a round. A member has arrived only when it has also read the arrivals of its inputs, so that
// its results are at least as recent as the original's.
func (b *build) noteArrivals(ctx context.Context, all []*member) (err error) {
	for _, m := range all {
		if m.Phase >= backfill.Near {
			m.near = time.Now()
		}
		if m.Phase < backfill.Arrived {
			m.arrival = 0
		}
	}
	for _, m := range all {
		// A member that has paused reads nothing more. It has passed this test before, possibly under another leader.
		arrived := m.Phase >= backfill.Arrived
		if arrived && m.arrival == 0 && m.Desired != catalog.DesiredStopped {
			if arrived, err = b.hasReadInputs(ctx, m); err != nil {
				return err
			}
		}
		if arrived && m.arrival == 0 {
			m.arrival = m.Job.Last.ID
		} else if !arrived && m.Phase > backfill.Near {
			m.Phase, m.WaitsFor = backfill.Near, "it has not read the last changes of its views"
		}
	}
	return nil
}

// hasReadInputs reports whether a member has read the arrivals of other members, and as much of the remaining views as its original.
func (b *build) hasReadInputs(ctx context.Context, m *member) (bool, error) {
	for _, input := range m.inputs {
		if read, err := b.Views.HasRead(ctx, m.Pipeline, input.Pipeline, input.arrival); !read || input.arrival == 0 {
			return false, err
		}
	}
	return b.Views.HasReadAsFar(ctx, m.Pipeline)
}

// switchOver proposes the switch. A change set that the catalog rejects has become stale, and fails.
func (b *build) switchOver(ctx context.Context, all []*member) error {
	c := &catalog.SwitchChangeSet{At: b.Deploy.Now(), Namespace: b.namespace, ID: b.id}
	for _, m := range all {
		c.TakeOvers = append(c.TakeOvers, *m.TakeOver)
	}
	outcomes, err := b.Deploy.Options.Node.ProposeAll(ctx, c)
	if err != nil {
		return err
	}
	if rejection := outcomes[0].Err; errors.Is(rejection, catalog.ErrStale) {
		return rejection
	} else if rejection != nil {
		return b.end(ctx, b.key, catalog.ChangeSetFailed, problem.Message(rejection))
	}
	b.paused = false
	return failpoint.Hit(failpoint.NameTaken)
}

package views

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/views/epoch"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// dependent feeds a pipeline with the views that it reads. It moves all of them from one consistent cut to the next.
type dependent struct {
	*Service
	namespace, uid string
	tables         []*inputTable
	out            transaction
	waiter         *waiter

	topology *topology
	member   string // the UID under which reader serves epochs, or empty
	reader   *epoch.Reader[*checkpoint]

	inputsReady bool               // see awaitNewInputs
	started     bool               // a transaction has been sent
	release     context.CancelFunc // of the lease on the last cut
	nextExpiry  time.Time
}

// followAligned serves the shared log of a pipeline's view sources.
func (s *Service) followAligned(ctx context.Context, r *weirv1.FollowViewRequest, send func(*weirv1.FollowViewResponse) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d := &dependent{Service: s, namespace: topics.Namespace(r.GetNamespace()), uid: r.GetPipeline(), waiter: newWaiter(), release: func() {}}
	d.out = transaction{send: send, tables: len(r.GetTables())}
	for i, request := range r.GetTables() {
		t, err := newInputTable(i, request)
		if err != nil {
			return err
		}
		d.tables = append(d.tables, t)
	}
	defer d.leave()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		if !d.started || !d.held() {
			if err := d.advance(ctx); errors.Is(err, errRedefined) {
				d.waiter.wake()
			} else if err != nil {
				return err
			}
		}
		select {
		case <-d.waiter.signal:
		case <-ticker.C:
			if !s.options.Node.Leads() {
				return fmt.Errorf("cannot follow views: %w", raftmeta.ErrNotLeader)
			}
			if err := d.out.heartbeat(); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		}
	}
}

// leave closes the epochs of the dependent.
func (d *dependent) leave() {
	if d.tracker.watch(d.waiter, nil); d.reader != nil {
		d.tracker.locked(d.reader.Release)
	}
}

// held reports whether the stream stops after one transaction, as it does for a backfill.
func (d *dependent) held() bool {
	return slices.ContainsFunc(d.tables, func(t *inputTable) bool { return t.bound != nil })
}

// advance sends the next cut, if there is one.
func (d *dependent) advance(ctx context.Context) error {
	latest, err := d.observe(ctx)
	if err != nil {
		return err
	}
	if !d.inputsReady {
		d.out.stayAwake = true
		if d.inputsReady, err = d.awaitNewInputs(ctx); d.inputsReady {
			d.waiter.wake()
		}
		return err
	}
	next := d.boundCut(ctx, latest)
	atBounds := next != nil
	d.tracker.locked(func() {
		if atBounds || d.halted(d.reader) != nil {
			d.reader.Release()
		} else {
			next = d.reader.Next()
		}
	})
	if d.out.stayAwake = next == nil; next == nil {
		d.wakeLaggard(d.reader)
		return nil
	}
	return d.move(ctx, next, atBounds)
}

// observe follows redefinitions, and returns the last checkpoints of the pipelines that the dependent relies on.
func (d *dependent) observe(ctx context.Context) (cut, error) {
	var owners []*catalog.Pipeline
	var changeSet uint64
	if p, _ := d.options.Node.View().Pipeline(d.uid); !d.held() { // a held stream replays the input of the original
		changeSet = changeSetOf(p)
	}
	for _, t := range d.tables {
		p, err := d.ownerFor(ctx, changeSet, name{d.namespace, t.view})
		if err != nil {
			return nil, err
		}
		owners, t.owner = append(owners, p), p
	}
	topology, err := d.resolve(ctx, owners)
	if err != nil {
		return nil, err
	}
	member := ""
	// The tasks of an earlier revision can read other views than the epochs expect.
	if p, ok := d.options.Node.View().Pipeline(d.uid); ok && !d.held() && p.Job.Revision == p.Current.Number {
		if _, err := d.tracker.latest(ctx, p); err != nil {
			return nil, err
		}
		member = d.uid
	}
	if !topology.equal(d.topology) || member != d.member {
		d.leave()
		d.topology, d.member = topology, member
		d.tracker.watch(d.waiter, append(slices.Collect(maps.Keys(topology.pipelines)), d.uid))
		d.tracker.locked(func() { d.reader = d.tracker.epochs.NewReader(member, topology.inputs, topology.graph) })
		d.waiter.wake() // for a commit that preceded the watch
	}
	return d.refresh(ctx, topology)
}

// awaitNewInputs reports whether the views that a backfill reads for the first time have caught up with their own input.
// Otherwise, the backfill would replace a complete result with that of a view that is still being filled.
func (d *dependent) awaitNewInputs(ctx context.Context) (ready bool, err error) {
	var added []*catalog.Pipeline
	for _, t := range d.tables {
		if t.bound == nil && t.at.Stamp == "" && changeSetOf(t.owner) == 0 { // a member starts after the members that it reads
			added = append(added, t.owner)
		}
	}
	if p, ok := d.options.Node.View().Pipeline(d.uid); !ok || p.Succeeds == nil || len(added) == 0 {
		return true, nil
	}
	if err := d.out.heartbeat(); err != nil { // checkpoints need not wait
		return false, err
	}
	_, err = d.catchUp(context.WithValue(ctx, afterKey{}, after{AfterTopics, time.Now().Add(heartbeatInterval)}), added)
	if errors.Is(err, pipelines.ErrRefused) { // it is impossible to wait for an older plan
		return !errors.Is(err, errLags), nil
	}
	return err == nil, err
}

// boundCut returns the cut at the bounds of a held stream. It returns nil if those checkpoints are gone, or if the stream
// reads a further pipeline that must be consistent with them.
func (d *dependent) boundCut(ctx context.Context, latest cut) cut {
	var bounds []input
	for _, t := range d.tables {
		if t.bound != nil {
			bounds = append(bounds, input{t.view, *t.bound})
		}
	}
	out := d.cutAt(ctx, bounds, latest)
	if len(out) == 0 {
		return nil
	}
	members := d.topology.graph.Members(d.topology.inputs)
	for _, uid := range d.topology.inputs {
		if _, related := members[uid]; out[uid] == nil && related {
			return nil
		}
		out[uid] = cmp.Or(out[uid], latest[uid])
	}
	return out
}

// move sends the changes from the tables' cursors to a cut, as one transaction.
func (d *dependent) move(ctx context.Context, to cut, atBounds bool) error {
	start := time.Now()
	expire, changed, pastBound := start.After(d.nextExpiry), false, false
	cursors, owners := make([]cursor, len(d.tables)), make([]*catalog.Pipeline, len(d.tables))
	for i, t := range d.tables {
		c := to[t.owner.UID]
		if !sameRevision(c.pipeline, t.owner) {
			return errRedefined
		}
		if cursors[i], owners[i] = t.cursorAt(c, expire, d.now()), c.pipeline; atBounds && t.bound != nil {
			cursors[i].Clock = t.bound.Clock
		}
		changed = changed || !cursors[i].sameRows(t.at)
		pastBound = pastBound || t.bound != nil && !cursors[i].sameRows(*t.bound)
		d.out.stayAwake = d.out.stayAwake || cursors[i].Clock != 0
	}
	if d.started && !changed {
		return nil
	}
	if changed {
		d.tracker.receiving(d.member, start)
		d.options.Feeding(d.uid)
	}
	defer d.release()
	d.release = d.leases.hold(ctx, owners)
	for i, t := range d.tables {
		if err := t.move(ctx, d.Service, &d.out, to[t.owner.UID], cursors[i]); err != nil {
			return fmt.Errorf("cannot read view %s: %w", t.view, err)
		}
	}
	if expire {
		d.nextExpiry = start.Add(min(max(tick, expiryPause*time.Since(start)), maxExpiryPause))
	}
	if d.started = true; d.held() {
		d.leave()
	}
	d.waiter.wake() // the next cut may be ready
	return d.out.commit(cursors, pastBound)
}

// maxExpiryPause limits the time between two scans for expired rows, because backpressure inflates their duration.
const maxExpiryPause = 5 * time.Minute

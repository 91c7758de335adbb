package embednats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/verification"
)

// A damaged replica is deleted together with its Raft log, and JetStream then copies it from the leader. The server forgets the
// entries that it has acknowledged, so it waits for admission like one with a new disk. Another server must also have read its whole
// copy without finding damage, and a server that finds any gives up the leadership of that stream.

// leavePause is the longest pause between two checks whether a running server can stop JetStream for a repair.
const leavePause = 2 * time.Second

// replicaRepair is the plan for the damaged stores of a server.
type replicaRepair struct {
	damaged  damages
	targets  admission
	verified map[string]bool // the streams of which another server has an intact copy
	// discarded has the stores to delete, and orphaned the streams that no other server has.
	discarded, orphaned []storecheck.Store
}

func newReplicaRepair(damaged damages) *replicaRepair {
	return &replicaRepair{damaged: damaged, targets: admission{}, verified: map[string]bool{}}
}

// plan returns the reason why the stores cannot be replaced yet, or nil.
func (r *replicaRepair) plan(ctx context.Context, nc *nats.Conn, dir, self string) error {
	others, err := r.admit(nc, dir, self)
	if err != nil {
		return err
	}
	r.discarded, r.orphaned = nil, nil
	for store := range r.damaged {
		stream, group := findReplica(others, store)
		if stream == "" && store.IsStream() {
			r.orphaned = append(r.orphaned, store)
			continue
		}
		if stream != "" && !r.verified[stream] {
			if err := verifyAny(ctx, nc, others, stream); err != nil {
				return err
			}
			r.verified[stream] = true
		}
		// After a crash in between, the damaged store still exists and the repair is repeated.
		if other := storecheck.Group(dir, group); group != "" && other != store {
			r.discarded = append(r.discarded, other)
		} else if other := storecheck.Stream(dir, stream); stream != "" && other != store {
			r.discarded = append(r.discarded, other)
		}
		r.discarded = append(r.discarded, store)
	}
	return nil
}

// admit returns the reports of the running servers, or the reason why this server cannot forget the entries of its damaged stores.
func (r *replicaRepair) admit(nc *nats.Conn, dir, self string) ([]storeReport, error) {
	statuses, err := gather[memberStatus](nc, statusSubject, self)
	if err != nil {
		return nil, err
	}
	a, b := statuses[0], statuses[1]
	if a.Damaged != nil {
		a, b = b, a
	}
	reports, err := gather[storeReport](nc, reportSubject, self)
	if b.Damaged != nil {
		if reports = slices.DeleteFunc(reports, func(r storeReport) bool { return r.Name != a.Name }); len(reports) == 0 || a.Damaged != nil {
			return nil, errors.New("no server is running without damage")
		}
		return reports, r.checkOnlyPeer(dir, a, reports[0], b)
	}
	if err != nil {
		return nil, cmp.Or(r.targets.check(a, b), err)
	}
	groups := map[string]bool{metaGroup: true}
	for store := range r.damaged {
		_, group := findReplica(reports, store)
		groups[group] = true
	}
	if !groups[""] { // only replicas of streams are damaged, so the catalog and the other streams do not matter
		for _, s := range []*memberStatus{&a, &b} {
			s.Starting = s.Starting && !s.CatalogOnly
			maps.DeleteFunc(s.Logs, func(group string, _ LogEnd) bool { return !groups[group] })
		}
	}
	return reports, r.targets.check(a, b)
}

// checkOnlyPeer replaces the admission while another server also waits with damaged files, so that no Raft group can catch up.
// JetStream then requires all three votes, and elects the most complete log. That log has every committed entry if the
// waiting server's replica is intact, or if the running server has everything that this one has acknowledged.
func (r *replicaRepair) checkOnlyPeer(dir string, running memberStatus, report storeReport, waiting memberStatus) error {
	for store := range r.damaged {
		stream, group := findReplica([]storeReport{report}, store)
		if stream == "" || !report.Streams[stream].CatchingUp { // a deposed leader must step down first
			return fmt.Errorf("server %q also has damaged files, and server %q cannot replace %s yet", waiting.Name, running.Name, store.Name())
		}
		if !slices.Contains(waiting.Damaged, stream) && !slices.Contains(waiting.Damaged, group) {
			continue
		}
		log := storecheck.Group(dir, group)
		term, index, err := log.LogEnd()
		if err != nil || r.damaged[log] != nil || running.Logs[group].before(LogEnd{term, index}) {
			return errors.Join(fmt.Errorf("stream %s is also damaged on server %q, and the copy on server %q may lack acknowledged messages; "+
				"restore one of the files, or restore a backup", stream, waiting.Name, running.Name), err)
		}
	}
	return nil
}

// findReplica returns the stream that a store belongs to on the other servers, and its Raft group.
func findReplica(others []storeReport, store storecheck.Store) (stream, group string) {
	for _, other := range others {
		for name, r := range other.Streams {
			if r.Group != "" && (store.IsStream() && name == store.Name() || r.Group == store.Name()) {
				return name, r.Group
			}
		}
	}
	return "", ""
}

// verifyAny asks every server that has a stream, so that each finds its own damage. It succeeds if one copy is intact.
func verifyAny(ctx context.Context, nc *nats.Conn, others []storeReport, stream string) error {
	intact, cause := false, ""
	for _, other := range others {
		if _, ok := other.Streams[stream]; ok {
			response, err := verification.AskAll(ctx, nc, other.Name, verification.Request{Stream: stream, To: math.MaxUint64})
			if err != nil {
				return fmt.Errorf("server %q: %w", other.Name, err)
			}
			intact, cause = intact || response.Damage == "", response.Damage
		}
	}
	if !intact {
		return fmt.Errorf("no other server has an intact copy of stream %s: %s", stream, cause)
	}
	return nil
}

// unrepairable returns an error if a damaged store cannot be replaced with a copy.
func unrepairable(store storecheck.Store, damage *storecheck.Damage) error {
	if damage.Denied {
		return fmt.Errorf("%w; correct the owner or the permissions of the file", damage)
	}
	if config, _ := store.Config(); store.IsStream() && config.Replicas == 1 {
		return fmt.Errorf("stream %s is damaged and has no other replica: %w; restore the file, or run weir store repair", store.Name(), damage)
	}
	return nil
}

// replaceReplicas deletes the damaged stores as soon as that is safe. The server must be stopped.
func (g *storeGuard) replaceReplicas(ctx context.Context, damaged damages) error {
	if len(damaged) == 0 {
		return nil
	}
	status := memberStatus{Name: g.options.Name, Starting: true}
	for _, store := range slices.Sorted(maps.Keys(damaged)) {
		status.Damaged = append(status.Damaged, store.Name())
		if err := unrepairable(store, damaged[store]); err != nil {
			return err
		}
		g.log.log.Error("a replica is damaged, and will be copied from the other servers", "replica", store.Name(), "error", damaged[store])
	}
	repair := newReplicaRepair(damaged)
	wait := func(nc *nats.Conn) error {
		return awaitPeers(ctx, g.log, "this server has a damaged replica, and waits for both other servers before it copies the replica", func() error {
			return repair.plan(ctx, nc, g.dir, g.options.Name)
		})
	}
	if err := observe(ctx, g.options, status, wait); err != nil {
		return fmt.Errorf("cannot repair a damaged replica: %w", err)
	}
	for _, store := range repair.orphaned {
		dir, err := storecheck.Retire(g.dir, store)
		if err != nil {
			return err
		}
		g.log.log.Warn("moved a damaged stream that no other server has; delete the directory if the stream was deleted", "stream", store.Name(), "directory", dir)
	}
	for _, store := range repair.discarded {
		if err := storecheck.Discard(g.dir, store); err != nil {
			return err
		}
	}
	return nil
}

func (g *storeGuard) connected(use func(*nats.Conn) error) error {
	nc, err := connectInProcess(g.launcher, "repair")
	if err != nil {
		return err
	}
	defer nc.Close()
	return use(nc)
}

// mayStop reports whether JetStream should restart now to handle the damage that was found in open streams. A server of a cluster
// keeps running until the other two can do without it, and until then, readers avoid its copy.
func (g *storeGuard) mayStop(ctx context.Context) (bool, error) {
	damaged := g.known()
	g.mu.Lock()
	maps.DeleteFunc(damaged, func(store storecheck.Store, _ *storecheck.Damage) bool { return g.offline[store] })
	g.mu.Unlock()
	if len(damaged) == 0 || g.options.Cluster == nil {
		return len(damaged) > 0, nil
	}
	for store, damage := range damaged {
		if err := unrepairable(store, damage); err != nil {
			return false, err
		}
	}
	repair := newReplicaRepair(damaged)
	err := g.connected(func(nc *nats.Conn) error {
		return awaitPeers(ctx, g.log, "this server has a damaged replica, and waits for both other servers before it repairs the replica", func() error {
			if g.log.writeFailed.Load() {
				return nil // JetStream must restart anyway
			}
			err := repair.plan(ctx, nc, g.dir, g.options.Name)
			if err == nil { // of two servers that set the flag, at least one sees the other's
				g.leaving.Store(true)
				_, err = repair.admit(nc, g.dir, g.options.Name)
			}
			if err != nil {
				g.leaving.Store(false)
				backoff.Sleep(ctx, rand.N(leavePause))
			}
			return err
		})
	})
	return err == nil, err
}

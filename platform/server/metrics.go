package server

import (
	"context"
	"maps"
	"runtime"
	"time"

	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// lettersLimit bounds the questions for dropped dead letters of one scrape.
const lettersLimit = 2 * time.Second

// snapshot gathers the numbers of all pipelines, and of the tasks that run in
// this process; those of others are on their own pages.
func (c *controllerRole) snapshot() metrics.Snapshot {
	out, leads := c.exec.processNumbers(), c.raft.Leads()
	ctx, cancel := context.WithTimeout(context.Background(), lettersLimit)
	defer cancel()
	out.Catalog = &metrics.Catalog{Entries: c.raft.Applied(), Changes: c.raft.View().Revision, Members: c.raft.memberHealth()}
	if c.broker.embedded != nil {
		out.Log = &metrics.Log{UnsyncedSeconds: c.broker.embedded.Unsynced().Seconds(), Refuses: c.broker.embedded.Trouble() != ""}
	}
	n := c.services.functions.Numbers()
	out.Functions = &metrics.Functions{Sent: n.Sent, Calls: n.Calls, Answers: n.Answers, Timeouts: n.Timeouts, Waiting: n.Waiting}
	counting, stopCounting := context.WithTimeout(ctx, lettersLimit/2)
	defer stopCounting()
	var incomplete map[string][]metrics.IncompleteResult
	if leads {
		out.Cluster, incomplete = c.clusterNumbers(), c.incompleteMetrics(ctx)
	}
	for p := range c.raft.View().Pipelines("") {
		if !leads {
			if here, user := c.worker.tasksHere(p.UID), c.exec.users.of(p.UID); len(here)+len(user) > 0 {
				out.Pipelines = append(out.Pipelines, metrics.Pipeline{Namespace: p.Namespace, Name: p.Name, User: user, Operators: here})
			}
			continue
		}
		m := metrics.Pipeline{
			Namespace: p.Namespace, Name: p.Name, State: string(p.Shown()), Asleep: p.Job.State == catalog.JobDormant, Restarts: p.Job.Restarts, User: c.exec.users.of(p.UID),
		}
		m.RetainedWAL, m.Incomplete = c.sources.walOf(p.UID), incomplete[p.UID]
		t := c.services.scheduler.Tally(p.UID)
		m.Checkpoint = metrics.Checkpoint{Stuck: c.stuckText(p.UID) != "", Committed: t.Committed, Failed: t.Failed, Seconds: t.Seconds, Within: map[float64]uint64{}}
		for i, most := range controller.TallyBounds {
			m.Checkpoint.Within[most] = t.Within[i]
		}
		if last := p.Job.Last; last != nil {
			m.Checkpoint = c.checkpointNumbers(p.UID, last, m.Checkpoint)
		}
		m.Operators, m.LettersDropped = c.worker.tasksHere(p.UID), c.services.pipelines.DeadLetters.LettersDropped(ctx, p)
		census := c.services.census.Of(counting, p)
		m.SuspendedWorkflows, m.PausedWorkflows = census.Suspended, census.Paused
		out.Pipelines = append(out.Pipelines, m)
	}
	return out
}

// nodeNumbers returns the metrics that every process has.
func (n *node) nodeNumbers() metrics.Snapshot {
	out := metrics.Snapshot{Memory: n.memoryNumbers(), Build: metrics.Build{Version: n.options.Version, Revision: n.options.Revision, Go: runtime.Version()}}
	if n.tls != nil {
		out.CertificateEnds = n.tls.State().Expires.Unix()
	}
	return out
}

// processNumbers adds the metrics of the sandbox and the object store to those of the node.
func (e *executor) processNumbers() metrics.Snapshot {
	out, images := e.nodeNumbers(), e.wasm.Images()
	out.Images, out.Blobs = metrics.Images{Taken: images.Taken, Used: images.Used, Bytes: images.Bytes}, e.objects.blobNumbers()
	return out
}

// clusterNumbers are what only the controller that leads knows.
func (c *controllerRole) clusterNumbers() *metrics.Cluster {
	view, out := c.raft.View(), &metrics.Cluster{Lost: len(c.services.scheduler.Lost())}
	taken := map[uint64]int{}
	for p := range view.Pipelines("") {
		for _, epoch := range p.Job.Slots.Workers() {
			taken[epoch] += len(p.Job.Slots.Of(epoch))
		}
	}
	for w := range view.Workers() {
		out.Workers++
		out.Slots += w.Slots
		if !w.Draining {
			out.Free += max(0, w.Slots-taken[w.Epoch])
		}
	}
	now := c.options.Clock().UnixMicro()
	for t := range view.Tokens() {
		if ends := t.Expires / 1e6; t.Role == catalog.RoleWorker && ends != 0 && t.Live(now) && (out.TokenEnds == 0 || ends < out.TokenEnds) {
			out.TokenEnds = ends
		}
	}
	for n := range view.Namespaces() {
		out.Namespaces = append(out.Namespaces, metrics.Namespace{Name: n.Name, Used: quotas(view.Used(n.Name), true), Limit: quotas(n.Limits, false)})
	}
	return out
}

// quotas names limits as weir namespace limit does. Of limits, 0 is none.
func quotas(l catalog.Limits, zeros bool) map[string]float64 {
	out := map[string]float64{"slots": float64(l.Slots), "pipelines": float64(l.Pipelines), "modules": float64(l.Modules), "module_bytes": float64(l.ModuleBytes)}
	if !zeros {
		maps.DeleteFunc(out, func(_ string, v float64) bool { return v == 0 })
	}
	return out
}

func (c *controllerRole) checkpointNumbers(uid string, last *catalog.Checkpoint, out metrics.Checkpoint) metrics.Checkpoint {
	out.ID, out.CommittedMicros = last.ID, last.Time
	if r, ok := c.services.scheduler.Report(uid); ok && r.ID == last.ID {
		out.DurationSeconds = r.Took.Seconds()
		out.SizeBytes, out.TotalBytes = r.SizeBytes, r.TotalBytes
		out.AlignSeconds, out.StopForSeconds = r.Align.Seconds(), r.Freeze.Seconds()
	}
	return out
}

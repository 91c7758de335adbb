package scheduler

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// worker is what the leader knows of a registration beyond the catalog.
type worker struct {
	seen     int64
	lost     bool // and its removal proposed
	retryAt  int64
	id, node string // remembered when the registration is gone, for locality
	gone     bool   // no longer in the catalog
}

// maxRemembered bounds the registrations that are remembered after they are gone.
const maxRemembered = 1024

// connected takes a worker's new connection. What was said on one before may not
// have arrived, so a checkpoint that waits for the worker is triggered there again.
func (c *Core) connected(epoch uint64) {
	w := c.workers[epoch]
	if w == nil || w.lost {
		return
	}
	w.seen = c.now
	for _, uid := range c.awake {
		cp := c.jobs[uid].current
		if cp == nil || cp.phase != acking || !slices.Contains(cp.workers, epoch) {
			continue
		}
		if _, done := cp.parts[epoch]; !done {
			c.act(Trigger{UID: uid, Attempt: cp.attempt, ID: cp.id, Kind: cp.kind, Workers: []uint64{epoch}})
		}
	}
}

func (c *Core) seen(e WorkerSeen) {
	w := c.workers[e.Worker]
	if w == nil || w.lost {
		return
	}
	w.seen = c.now
	for _, p := range e.Progress {
		j := c.jobs[p.UID]
		if j == nil || p.Attempt != j.p.Job.Attempt {
			continue
		}
		// Each report has all jobs. One that is as it was is looked at with the next tick.
		still, known := j.rest.still[e.Worker]
		news := !known || still != p.Still || p.Count > j.progress[e.Worker]
		j.progress[e.Worker] = max(j.progress[e.Worker], p.Count)
		j.rest.seen(e.Worker, p.Still, j.moved(), c.now)
		if news {
			c.reconcile(j)
		}
	}
}

// syncWorkers takes over registrations that came, and those that went.
func (c *Core) syncWorkers() {
	for w := range c.view.Workers() {
		if c.workers[w.Epoch] == nil {
			c.workers[w.Epoch] = &worker{seen: c.now, id: w.ID, node: w.Node}
		}
	}
	var gone []uint64
	for epoch, w := range c.workers {
		if _, ok := c.view.Worker(epoch); !ok {
			w.gone = true
			gone = append(gone, epoch)
		}
	}
	if len(gone) > maxRemembered {
		slices.Sort(gone)
		for _, epoch := range gone[:len(gone)-maxRemembered] {
			delete(c.workers, epoch)
		}
	}
}

// expire loses workers that have been silent for longer than their lease.
func (c *Core) expire() {
	var silent []uint64
	for epoch, w := range c.workers {
		if !w.gone && (!w.lost && c.now-w.seen > Lease || w.lost && c.now >= w.retryAt) {
			silent = append(silent, epoch)
		}
	}
	slices.Sort(silent)
	for _, epoch := range silent {
		c.workers[epoch].lost = false
		c.lose(epoch, fmt.Sprintf("no heartbeat for %d ms", (c.now-c.workers[epoch].seen)/millisecond))
	}
}

// lose gives a worker up: its registration goes, and every job that has tasks on it restarts.
func (c *Core) lose(epoch uint64, reason string) {
	w := c.workers[epoch]
	if w == nil || w.lost || w.gone {
		return
	}
	w.lost = true
	w.retryAt = c.now + Lease // should the proposal be lost
	c.propose(forWorker, "", &catalog.RemoveWorker{At: c.at(), Epoch: epoch, Reason: reason})
	for _, uid := range slices.Concat(c.awake, c.waiting) {
		if j := c.jobs[uid]; j != nil && slices.Contains(j.workers, epoch) {
			c.reconcile(j)
		}
	}
}

// alive tells whether a worker can hold tasks.
func (c *Core) alive(epoch uint64) bool {
	w := c.workers[epoch]
	return w != nil && !w.lost && !w.gone
}

// offers lists what is free for a job, by epoch: what other jobs hold, or have been promised, is not.
func (c *Core) offers(j *job) []Offer {
	own := make(map[uint64]int)
	// What is lost comes back soonest where the rest of the job has compiled its modules.
	warm := j.p.Job.State == catalog.JobRestarting && j.p.Job.Revision == j.p.Current.Number
	held, count := j.holds()
	for i := range count {
		own[held.Worker(i)]++
	}
	var list []Offer
	for w := range c.view.Workers() {
		if free := w.Slots - c.used[w.Epoch] + own[w.Epoch]; c.alive(w.Epoch) && !w.Draining {
			list = append(list, Offer{Worker: w.Epoch, ID: w.ID, Node: w.Node, Free: max(free, 0), Warm: warm && slices.Contains(j.workers, w.Epoch)})
		}
	}
	return list
}

// vacant tells whether any slot is free.
func (c *Core) vacant() bool {
	for w := range c.view.Workers() {
		if w.Slots > c.used[w.Epoch] && c.alive(w.Epoch) && !w.Draining {
			return true
		}
	}
	return false
}

// reckon changes what a job holds, or has been promised, and keeps the sums: a
// thousand jobs that wait for slots would each add all others up at every tick.
func (c *Core) reckon(j *job, change func()) {
	c.sum(j, -1)
	change()
	c.sum(j, 1)
}

func (c *Core) sum(j *job, sign int) {
	held, count := j.holds()
	for i := range count {
		epoch := held.Worker(i)
		if c.used[epoch] += sign; c.used[epoch] == 0 {
			delete(c.used, epoch)
		}
	}
	if c.usedBy[j.p.Namespace] += sign * count; c.usedBy[j.p.Namespace] == 0 {
		delete(c.usedBy, j.p.Namespace)
	}
}

// holds is what a job has of slots, from the first, or has been promised.
func (j *job) holds() (catalog.Slots, int) {
	if j.claimed != nil {
		return j.claimed, j.claimed.Len()
	}
	return j.p.Job.Slots, holds(j.p)
}

// holds counts the slots, from the first, that regions of a job use. One that is
// down holds none: two jobs that each wait for the other's slots would wait for ever.
func holds(p *catalog.Pipeline) int {
	count := 0
	for r, width := range p.Current.Widths {
		if p.Job.Runs(r) {
			count = max(count, width)
		}
	}
	if p.Job.Revision != p.Current.Number && p.Job.State.Active() {
		return p.Job.Slots.Len() // the widths are not those that it runs with
	}
	return min(count, p.Job.Slots.Len())
}

func (c *Core) wishes(j *job) []Wish {
	list := make([]Wish, j.p.Current.Slots())
	held := j.p.Job.Slots
	if j.p.Job.State == catalog.JobDormant {
		held = j.home // its modules are warm there
	}
	at := 0
	for _, r := range held {
		for range r.Count {
			if at < len(list) {
				list[at] = Wish{Worker: r.Worker}
				if w := c.workers[r.Worker]; w != nil {
					list[at].ID, list[at].Node = w.id, w.node
				}
			}
			at++
		}
	}
	return list
}

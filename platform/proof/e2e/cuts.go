package e2e

import (
	"context"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// networkFaults are those of what is between processes.
var networkFaults = []fault{
	{"cut a worker from the leader", 3, (*clusterChaos).cutFromLeader},
	{"cut a worker from another", 3, (*clusterChaos).cutWorkers},
	{"cut the leading controller from the others", 2, (*clusterChaos).cutLeader},
	{"cut a controller from the others", 1, (*clusterChaos).cutController},
	{"the log is out of reach", 1, (*clusterChaos).cutLog},
	{"the store of objects is out of reach", 1, (*clusterChaos).cutStore},
}

// Cuts last shorter than a lease or longer.
const (
	shortestCut = time.Second
	longestCut  = 8 * time.Second
)

// cut drops what goes between some members for a while, and waits until the job
// goes on by itself.
func (c *clusterChaos) cut(ctx context.Context, these, those []string, how time.Duration) error {
	if err := c.o.Network.Cut(these, those); err != nil {
		return err
	}
	if err := pause(ctx, how); err != nil {
		return err
	}
	if err := c.o.Network.Mend(); err != nil {
		return err
	}
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var newest uint64 // checkpoint when it was mended
	_, err := c.client.Await(ctx, "chaos", "to go on after a cut", func(s *weirv1.PipelineStatus) bool {
		if newest == 0 {
			newest = max(s.GetLastCheckpoint().GetId(), 1)
			c.feed.Allow((float64(c.now) + 1.5) / float64(len(c.faults)+1)) // without records there is no checkpoint
		}
		return s.Pipeline.State == "running" && s.GetLastCheckpoint().GetId() > newest
	})
	if err != nil {
		return err
	}
	c.say("  partitioned for %s; the next checkpoint followed after %s", how.Round(time.Millisecond), time.Since(begin).Round(time.Millisecond))
	return nil
}

func (c *clusterChaos) while() time.Duration {
	return shortestCut + time.Duration(c.rng.Int64N(int64(longestCut-shortestCut)))
}

func addresses(members ...*Member) []string {
	var out []string
	for _, m := range members {
		out = append(out, m.Address)
	}
	return out
}

// cutFromLeader leaves a worker with the log, the store and other workers: it has
// to stop by itself before its tasks run elsewhere.
func (c *clusterChaos) cutFromLeader(ctx context.Context) error {
	worker, leader := c.anyWorker(), c.leader(ctx)
	for worker == leader { // each of three servers has both roles
		worker = c.anyWorker()
	}
	return c.cut(ctx, addresses(worker), addresses(leader), c.while())
}

func (c *clusterChaos) cutWorkers(ctx context.Context) error {
	if len(c.cluster.Workers) < 2 {
		return fmt.Errorf("a network partition between workers requires two workers")
	}
	i := c.rng.Perm(len(c.cluster.Workers))
	return c.cut(ctx, addresses(c.cluster.Workers[i[0]]), addresses(c.cluster.Workers[i[1]]), c.while())
}

// cutLeader leaves the leader with its workers and the log, and without a majority.
func (c *clusterChaos) cutLeader(ctx context.Context) error {
	return c.cut(ctx, addresses(c.leader(ctx)), addresses(c.cluster.Controllers...), c.while())
}

func (c *clusterChaos) cutController(ctx context.Context) error {
	one := c.cluster.Controllers[c.rng.IntN(len(c.cluster.Controllers))]
	return c.cut(ctx, addresses(one), addresses(c.cluster.Controllers...), c.while())
}

// cutLog leaves the log to plain clients, which go on writing to it.
func (c *clusterChaos) cutLog(ctx context.Context) error {
	return c.cut(ctx, addresses(c.cluster.natsMembers()...), c.everybody(), c.o.Away)
}

func (c *clusterChaos) cutStore(ctx context.Context) error {
	return c.cut(ctx, []string{c.o.Network.Address(objectHost)}, c.everybody(), c.o.Away)
}

func (c *clusterChaos) everybody() []string {
	return append(addresses(c.cluster.Controllers...), addresses(c.cluster.Workers...)...)
}

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/proof/powercut"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// ClusterChaosOptions describe a run over several processes.
type ClusterChaosOptions struct {
	Seed                 uint64
	Records, Keys        int
	Partitions           int
	Parallelism          int
	Widths               []int // parallelisms to rescale to
	Controllers, Workers int
	Slots                int
	// Faults is how many there are; 0: as many as there are kinds, each as often as its weight says.
	Faults int
	// Plan names the faults, one after the other, instead of leaving them to the seed.
	Plan                []string
	Suspended           time.Duration // how long SIGSTOP lasts
	Away                time.Duration // how long log and store are out of reach
	Interval            time.Duration
	Dir, Binary, Module string
	Other               string // a weir of another version, which every second worker runs
	State               string // backend of keyed state; empty: memory
	Functions           *FunctionLoad
	// Network gives each process a host of its own, so that connections can be cut,
	// and puts objects into a bucket; nil: all are on loopback and share a folder.
	Network *Network
	// ThreeServers runs the layout of weir cluster init, and adds disk faults. It requires root.
	ThreeServers bool
	Out          io.Writer
}

// faultTime is about how long a fault lasts and how long things then go on.
const faultTime = 4 * time.Second

// clusterChaos is such a run under way.
type clusterChaos struct {
	chaos
	o       ClusterChaosOptions
	cluster *Cluster
	disk    powercut.Disk // of three servers
	rng     *rand.Rand
	faults  []fault
	now     int            // the fault under way
	trapped map[string]int // the number of traps so far, by failpoint
}

// fault is a way in which processes or what is between them fail.
type fault struct {
	name   string
	weight int
	do     func(*clusterChaos, context.Context) error
}

// processFaults are those of processes.
var processFaults = []fault{
	{"kill a worker", 4, (*clusterChaos).killWorker},
	{"kill a worker at a place", 6, (*clusterChaos).aimAtWorker},
	{"kill the leading controller", 3, (*clusterChaos).killLeader},
	{"kill a controller at a place", 4, (*clusterChaos).aimAtController},
	{"kill the log", 2, (*clusterChaos).killLog},
	{"suspend a worker", 3, (*clusterChaos).suspendWorker},
	{"suspend the leading controller", 3, (*clusterChaos).suspendLeader},
	{"a worker leaves and comes back", 1, (*clusterChaos).leave},
	{"rescale", 4, (*clusterChaos).rescaleNow},
	{"kill all workers and controllers", 2, (*clusterChaos).killAll},
}

// RunClusterChaos feeds a cluster, lets its processes fail, and checks. A nil
// error means that everything held.
func RunClusterChaos(ctx context.Context, o ClusterChaosOptions) (ChaosReport, error) {
	begin := time.Now()
	c := &clusterChaos{o: o, rng: rand.New(rand.NewPCG(o.Seed, 5))}
	c.chaos = chaos{
		o:     ChaosOptions{Seed: o.Seed, Records: o.Records, Keys: o.Keys, Partitions: o.Partitions, Parallelism: o.Parallelism, Interval: o.Interval, State: o.State, Dir: o.Dir, Module: o.Module, Functions: o.Functions, Out: o.Out},
		setup: Setup{Dir: o.Dir}, streams: map[string]string{},
	}
	c.load = c.newLoad()
	c.blobs = c.setup.BlobURL()
	if o.Network != nil {
		bucket, err := s3test.Start(o.Network.Address(objectHost) + ":0")
		if err != nil {
			return c.report, fmt.Errorf("start an object store: %w", err)
		}
		defer bucket.Close()
		c.blobs = bucket.URL(s3test.Bucket, "weir") + "&anonymous=true"
	}
	var err error
	if c.faults, err = o.plan(c.rng); err != nil {
		return c.report, err
	}
	newCluster := NewCluster
	if o.ThreeServers {
		newCluster = NewThreeServers
	}
	c.cluster, err = newCluster(ClusterSetup{
		Binary: o.Binary, Other: o.Other, Dir: o.Dir, Controllers: o.Controllers, Workers: o.Workers, Slots: o.Slots, BlobURL: c.blobs, WorkerArgs: stateArgs(o.State), Network: o.Network,
	})
	if err != nil {
		return c.report, err
	}
	if err := c.enableTraps(); err != nil {
		return c.report, err
	}
	if o.ThreeServers {
		if err := c.mountDisk(); err != nil {
			return c.report, err
		}
		defer func() { _ = c.disk.Unmount() }() // does not affect the result
	}
	c.halt = c.cluster.Stop
	defer c.cluster.Kill()
	err = c.run(ctx)
	if c.nc != nil {
		c.nc.Close()
	}
	c.report.Took = time.Since(begin)
	return c.report, err
}

// plan deals faults out like cards, so that a long run has all kinds.
func (o ClusterChaosOptions) plan(rng *rand.Rand) ([]fault, error) {
	known := processFaults
	if o.Network != nil {
		known = append(slices.Clone(known), networkFaults...)
	}
	if o.ThreeServers {
		known = slices.Concat(known, diskFaults)
	}
	var out, deck []fault
	for _, name := range o.Plan {
		i := slices.IndexFunc(known, func(f fault) bool { return f.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown fault %q; available faults: %v", name, known)
		}
		out = append(out, known[i])
	}
	if out != nil {
		return out, nil
	}
	for _, f := range known {
		deck = append(deck, slices.Repeat([]fault{f}, f.weight)...)
	}
	for len(out) < max(o.Faults, 1) || o.Faults == 0 && len(out) < len(deck) {
		if len(out)%len(deck) == 0 {
			rng.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		out = append(out, deck[len(out)%len(deck)])
	}
	return out, nil
}

func (f fault) String() string { return f.name }

func (c *clusterChaos) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := c.cluster.Start(ctx); err != nil {
		return err
	}
	c.client = c.to(0)
	if err := c.begin(ctx, c.cluster.NATSURL, natsLogin(c.cluster.trust, c.cluster.Token)...); err != nil {
		return err
	}
	for i, f := range c.faults {
		if err := c.next(ctx, i, f); err != nil {
			return errors.Join(fmt.Errorf("fault %d, %s: %w", i+1, f.name, err), c.status(ctx))
		}
	}
	if err := c.heal(ctx); err != nil {
		return err
	}
	return c.finish(ctx)
}

// to is the API of a controller.
func (c *clusterChaos) to(controller int) *Client {
	return c.cluster.Client(controller)
}

// next lets one thing fail while its share of the records is fed.
func (c *clusterChaos) next(ctx context.Context, i int, f fault) error {
	c.say("fault %d/%d: %s; %d published", i+1, len(c.faults), f.name, c.feed.Count())
	c.now = i
	feeding, stop := context.WithCancel(ctx)
	fed := make(chan struct{})
	go func() {
		defer close(fed)
		c.share(feeding, i)
	}()
	err := f.do(c, ctx)
	if err == nil {
		err = pause(ctx, time.Duration(c.rng.Int64N(int64(faultTime))))
	}
	stop()
	<-fed
	c.feed.Allow(float64(i+1) / float64(len(c.faults)+1))
	return errors.Join(err, c.heal(ctx))
}

// share feeds a fault's share of the records, evenly.
func (c *clusterChaos) share(ctx context.Context, i int) {
	begin := time.Now()
	for pause(ctx, pollEvery) == nil {
		part := min(float64(time.Since(begin))/float64(faultTime), 1)
		c.feed.Allow((float64(i) + part) / float64(len(c.faults)+1))
	}
}

// heal brings back whoever is not there.
func (c *clusterChaos) heal(ctx context.Context) error {
	for _, m := range c.cluster.Members() {
		if err := m.Continue(); err != nil {
			return err
		}
	}
	return c.cluster.Start(ctx)
}

func (c *clusterChaos) anyWorker() *Member {
	return c.cluster.Workers[c.rng.IntN(len(c.cluster.Workers))]
}

// leader asks who leads; the first controller if nobody knows.
func (c *clusterChaos) leader(ctx context.Context) *Member {
	for i := range c.cluster.URLs {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		r, err := c.to(i).Workers.ListControllers(limited, connect.NewRequest(&weirv1.ListControllersRequest{}))
		cancel()
		if err != nil {
			continue
		}
		for _, m := range r.Msg.GetControllers() {
			for i, u := range c.cluster.URLs {
				if m.GetLeader() && m.GetUrl() == u {
					return c.cluster.Controllers[i]
				}
			}
		}
	}
	return c.cluster.Controllers[0]
}

func (c *clusterChaos) killWorker(ctx context.Context) error {
	c.report.Random++
	c.anyWorker().Kill()
	return pause(ctx, time.Duration(c.rng.Int64N(int64(2*time.Second))))
}

func (c *clusterChaos) killLeader(ctx context.Context) error {
	c.report.Random++
	c.leader(ctx).Kill()
	return pause(ctx, time.Duration(c.rng.Int64N(int64(2*time.Second))))
}

func (c *clusterChaos) killAll(context.Context) error {
	c.report.Random++
	for _, m := range append(append([]*Member{}, c.cluster.Workers...), c.cluster.Controllers...) {
		m.Kill()
	}
	return nil
}

func (c *clusterChaos) killLog(ctx context.Context) error {
	c.report.Random++
	c.cluster.natsMembers()[0].Kill()
	return pause(ctx, time.Duration(c.rng.Int64N(int64(2*time.Second))))
}

func (c *clusterChaos) suspendWorker(ctx context.Context) error {
	m := c.anyWorker()
	if err := m.Suspend(); err != nil {
		return err
	}
	if err := pause(ctx, c.o.Suspended); err != nil {
		return err
	}
	return m.Continue()
}

func (c *clusterChaos) suspendLeader(ctx context.Context) error {
	m := c.leader(ctx)
	if err := m.Suspend(); err != nil {
		return err
	}
	if err := pause(ctx, c.o.Suspended); err != nil {
		return err
	}
	return m.Continue()
}

func (c *clusterChaos) leave(context.Context) error { return c.anyWorker().Stop() }

func (c *clusterChaos) rescaleNow(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, faultTime)
	defer cancel()
	if err := c.client.Rescale(limited, "chaos", c.o.Widths[c.report.Rescales%len(c.o.Widths)]); err == nil {
		c.report.Rescales++
	}
	return nil
}

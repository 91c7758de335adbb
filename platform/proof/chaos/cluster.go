package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/proof/e2e"
)

// clusterOptions are those that only a cluster has.
type clusterOptions struct {
	workers, faults int
	plan, other     string
	network, three  bool
}

func clusterFlags() *clusterOptions {
	c := &clusterOptions{}
	flag.IntVar(&c.workers, "workers", 3, "number of workers in the cluster")
	flag.IntVar(&c.faults, "faults", 0, "number of faults in a cluster run (0: each kind according to its weight, 43 in total)")
	flag.StringVar(&c.plan, "plan", "", "comma-separated cluster faults to inject in order, instead of those that the seed selects")
	flag.StringVar(&c.other, "other", "", "weir binary of another version for every second worker to run")
	flag.BoolVar(&c.network, "network", true, "run each process in its own network namespace and inject network partitions (requires Linux, root, iproute2 and nftables)")
	flag.BoolVar(&c.three, "three-servers", false, "run three servers with embedded NATS, and add lost disks and power cuts (requires Linux and root)")
	return c
}

func runCluster(ctx context.Context, o e2e.ChaosOptions, c *clusterOptions) (r e2e.ChaosReport, err error) {
	all := e2e.ClusterChaosOptions{
		Seed: o.Seed, Records: o.Records, Keys: o.Keys, Partitions: o.Partitions, Parallelism: max(o.Parallelism, 3), Widths: []int{5, 3, 2},
		Controllers: 3, Workers: c.workers, Slots: 4, Faults: c.faults, Suspended: 10 * time.Second, Away: 30 * time.Second, Interval: o.Interval,
		State: o.State, Dir: o.Dir, Binary: o.Binary, Other: c.other, Module: o.Module, Functions: o.Functions, Out: o.Out, ThreeServers: c.three,
	}
	if c.plan != "" {
		all.Plan = strings.Split(c.plan, ",")
	}
	if c.network && o.Functions == nil { // the server of functions is on loopback
		if all.Network, err = e2e.NewNetwork(); err != nil {
			return r, fmt.Errorf("%w; to run without network partitions, pass -network=false", err)
		}
		defer func() { err = errors.Join(err, all.Network.Close()) }()
	}
	return e2e.RunClusterChaos(ctx, all)
}

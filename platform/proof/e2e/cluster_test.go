package e2e

import (
	"os/exec"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// clusterChaosTest runs the short form of task chaos:cluster.
func clusterChaosTest(t *testing.T, o ClusterChaosOptions) ChaosReport {
	t.Helper()
	o.Seed = testseed.Next(t)
	o.Keys, o.Partitions, o.Parallelism, o.Widths, o.Controllers, o.Workers, o.Slots = 1_000, 8, 3, []int{4, 2, 5}, 3, 3, 4
	o.Interval, o.Dir, o.Binary, o.Module, o.Out = 200*time.Millisecond, t.TempDir(), built.binary, built.guest, t.Output()
	r, err := RunClusterChaos(t.Context(), o)
	t.Logf("%+v", r)
	if err != nil {
		showTails(t, o.Dir)
		t.Fatal(err)
	}
	return r
}

func TestNothingIsLostWhenProcessesOfAClusterFailOneAfterTheOther(t *testing.T) {
	clusterChaosTest(t, ClusterChaosOptions{Records: 60_000, Faults: 6, Suspended: 4 * time.Second})
}

func TestNothingIsLostWhenConnectionsOfAClusterAreCut(t *testing.T) {
	testseed.SkipUnlessFull(t)
	clusterChaosTest(t, ClusterChaosOptions{
		Records: 30_000, Away: 2 * time.Second, Network: onNetwork(t),
		Plan: []string{"cut a worker from the leader", "cut the leading controller from the others", "the store of objects is out of reach"},
	})
}

// showTails prints the ends of every process's log.
func showTails(t *testing.T, dir string) {
	t.Helper()
	out, err := exec.Command("sh", "-c", "tail -n 40 "+dir+"/*.log").CombinedOutput()
	t.Logf("%s\n%v", out, err)
}

package redistest

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// Cluster starts a Redis Cluster of two nodes, which own the lower and the upper half of the slots. It is stopped when
// the test ends.
func Cluster(t *testing.T) [2]*Server {
	t.Helper()
	Shared(t) // skips the test without Redis
	var nodes [2]*Server
	var bus string
	for i, slots := range [][2]string{{"0", "8191"}, {"8192", "16383"}} {
		port, err := connectortest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		bus = strconv.Itoa(int(port))
		node, why := create("--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-node-timeout", "300000")
		if why != "" {
			t.Fatal(why)
		}
		t.Cleanup(node.End)
		node.Ask(t, "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1))
		node.Ask(t, "CLUSTER", "ADDSLOTSRANGE", slots[0], slots[1])
		nodes[i] = node
	}
	nodes[0].Ask(t, "CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(int(nodes[1].Port)), bus)
	ctx, cancel := context.WithTimeout(t.Context(), connectortest.StartTimeout)
	defer cancel()
	retry := backoff.Policy{Initial: 50 * time.Millisecond, Max: 500 * time.Millisecond}.Start()
	for _, node := range nodes {
		for !slices.Contains(node.Ask(t, "CLUSTER", "INFO"), "cluster_state:ok\r") {
			if !retry.Wait(ctx) {
				t.Fatal("the cluster did not form")
			}
		}
	}
	return nodes
}

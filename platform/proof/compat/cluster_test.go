package compat

import (
	"path/filepath"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/proof/e2e"
)

// mixed is a cluster whose processes switch binaries one at a time.
type mixed struct {
	t *testing.T
	*e2e.Cluster
}

// client connects to the first running controller.
func (c *mixed) client() *e2e.Client {
	for i, m := range c.Controllers {
		if m.Up() {
			return e2e.NewClient(c.URLs[i])
		}
	}
	c.t.Fatal("no controller is there")
	return nil
}

// leader waits for a leader and returns its index.
func (c *mixed) leader() int {
	c.t.Helper()
	ctx := within(c.t, patience)
	for {
		r, err := c.client().Workers.ListControllers(ctx, connect.NewRequest(&weirv1.ListControllersRequest{}))
		if err == nil {
			for _, m := range r.Msg.GetControllers() {
				for i, url := range c.URLs {
					if m.GetLeader() && m.GetUrl() == url && c.Controllers[i].Up() {
						return i
					}
				}
			}
		}
		if pause(ctx) != nil {
			c.t.Fatalf("nobody leads: %v, %v", r, err)
		}
	}
}

// change kills a process and starts another program in its place.
func (c *mixed) change(m *e2e.Member, binary string) {
	c.t.Helper()
	m.Kill()
	m.Binary = binary
	if err := m.Start(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// led kills leaders until a controller with the given binary leads.
func (c *mixed) led(binary string) {
	c.t.Helper()
	for end := time.Now().Add(patience); ; {
		m := c.Controllers[c.leader()]
		if m.Binary == binary {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("no controller of %s comes to lead", binary)
		}
		c.change(m, m.Binary)
	}
}

func TestRollingUpgradeAndRollbackOfACluster(t *testing.T) {
	eachRelease(t, upgradeAndDowngradeCluster)
}

func upgradeAndDowngradeCluster(t *testing.T, r *release) {
	now := today(t)
	dir := t.TempDir()
	cluster, err := e2e.NewCluster(e2e.ClusterSetup{
		Binary: r.binary, Dir: dir, Controllers: 3, Workers: 2, Slots: 2, BlobURL: "file://" + filepath.Join(dir, "blobs"),
	})
	if err != nil {
		t.Fatal(err)
	}
	c := &mixed{t, cluster}
	t.Cleanup(c.Kill)
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	nc, err := e2e.DialNATS(c.NATSURL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	load := openSteps(t, c.client, nc, r.guest, 4) // tasks on both workers
	load.reach(0.1)

	c.change(c.Workers[0], now) // next to a released worker, with released controllers
	load.reach(0.25)

	first := (c.leader() + 1) % 3
	c.change(c.Controllers[first], now)
	c.led(r.binary)
	load.reach(0.4)

	c.change(c.Controllers[c.leader()], now)
	c.led(now) // leading a released controller and a released worker
	load.reach(0.55)

	for _, m := range append(c.Controllers, c.Workers...) {
		if m.Binary != now {
			c.change(m, now)
		}
	}
	load.reach(0.7)

	c.change(c.Controllers[c.leader()], r.binary)
	c.change(c.Workers[1], r.binary)
	c.led(r.binary)
	load.judge()
}

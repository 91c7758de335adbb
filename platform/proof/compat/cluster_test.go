package compat

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
			return c.Client(i)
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

// startMixed starts a cluster of the previous release, with a pipeline that has tasks on all workers.
func startMixed(t *testing.T, create func(e2e.ClusterSetup) (*e2e.Cluster, error), parallelism int) (*mixed, *steps) {
	t.Helper()
	r, dir := previousRelease(t), t.TempDir()
	cluster, err := create(e2e.ClusterSetup{Binary: r.binary, Dir: dir, Controllers: 3, Workers: 2, Slots: 2, BlobURL: "file://" + filepath.Join(dir, "blobs")})
	must(t, err)
	c := &mixed{t, cluster}
	t.Cleanup(func() {
		c.Kill()
		for _, m := range c.Members() {
			if text, _ := os.ReadFile(m.Log); t.Failed() {
				t.Logf("the end of the log of %s:\n%s", m.Name, text[max(0, len(text)-4000):])
			}
		}
	})
	must(t, c.Start(t.Context()))
	nc, err := c.DialNATS()
	must(t, err)
	t.Cleanup(nc.Close)
	return c, openSteps(t, c.client, nc, r.guest, parallelism)
}

// edit applies the pipeline with a comment that makes it a new revision.
func (c *mixed) edit(parallelism int) error {
	_, err := c.client().Apply(within(c.t, patience), fmt.Sprintf(stepsFile+"# edited\n", parallelism))
	return err
}

// awaitUpgrade waits until a leader has raised the catalog, although no request has required that.
func (c *mixed) awaitUpgrade() {
	c.t.Helper()
	for ctx := within(c.t, patience); ; {
		for _, m := range c.Controllers {
			if logContains(m.Log, "upgraded the catalog") {
				return
			}
		}
		must(c.t, pause(ctx))
	}
}

func logContains(path, text string) bool {
	content, _ := os.ReadFile(path)
	return strings.Contains(string(content), text)
}

func TestRollingUpgradeOfControllersAndWorkers(t *testing.T) {
	const parallelism = 4
	c, load := startMixed(t, e2e.NewCluster, parallelism)
	old, now := previousRelease(t).binary, today(t)
	load.reach(0.1)

	c.change(c.Workers[0], now) // next to a released worker, with released controllers
	load.reach(0.25)

	c.change(c.Controllers[(c.leader()+1)%3], now)
	c.change(c.Controllers[c.leader()], now)
	c.led(now) // leading a released controller and a released worker
	load.reach(0.4)
	if err := c.edit(parallelism); err == nil || !strings.Contains(err.Error(), "runs an earlier release") {
		t.Errorf("an edit during the upgrade: %v; want an error that names the processes to upgrade", err)
	}

	c.change(c.Controllers[c.leader()], old) // the upgrade can still be undone
	c.led(old)
	load.reach(0.55)

	for _, m := range slices.Concat(c.Controllers, c.Workers) {
		if m.Binary != now {
			c.change(m, now)
		}
	}
	c.awaitUpgrade()
	load.reach(0.7)
	must(t, c.edit(parallelism))

	worker := c.Workers[1]
	worker.Kill()
	worker.Binary = old
	if err := worker.Start(t.Context()); err == nil || !logContains(worker.Log, "upgrade this worker") {
		t.Errorf("a downgraded worker: %v; want it to stop with the cause", err)
	}
	c.change(worker, now)
	load.judge()
}

func TestRollingUpgradeOfThreeServers(t *testing.T) {
	const parallelism = 4 // two servers have enough slots
	c, load := startMixed(t, e2e.NewThreeServers, parallelism)
	now := today(t)
	load.reach(0.1)
	for i, m := range c.Controllers {
		share := 0.1 + 0.25*float64(i+1)
		load.feed.Allow(share - 0.1) // these records arrive during the restart
		must(t, m.Stop())
		config := filepath.Join(m.Dir, "weir.yaml")
		text, err := os.ReadFile(config)
		must(t, err)
		must(t, os.WriteFile(config, bytes.Replace(text, []byte("nats-auth: true\n"), nil, 1), 0o600)) // the changelog's step
		m.Binary = now
		must(t, m.Start(t.Context()))
		load.reach(share)
	}
	c.awaitUpgrade()
	must(t, c.edit(parallelism))
	load.judge()
}

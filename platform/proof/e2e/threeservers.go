package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/proof/powercut"
)

// NewThreeServers returns the cluster that weir cluster init configures. Each member is a controller and a worker.
func NewThreeServers(s ClusterSetup) (c *Cluster, err error) {
	c = &Cluster{Dir: s.Dir}
	files := filepath.Join(s.Dir, "files")
	for i := range 3 {
		name := fmt.Sprintf("node-%d", i+1)
		m := &Member{Name: name, Binary: s.Binary, Log: filepath.Join(s.Dir, name+".log"), Address: fmt.Sprintf("127.0.0.%d", i+1), Dir: filepath.Join(files, name)}
		if s.Network != nil {
			if m.Address, m.On, err = s.Network.Host(name); err != nil {
				return nil, err
			}
		}
		m.Args = append([]string{"server", "--config", "weir.yaml", "--data-dir", filepath.Join(c.diskDir(), name), "--slots", fmt.Sprint(s.Slots)}, s.WorkerArgs...)
		c.Controllers, c.Workers = append(c.Controllers, m), append(c.Workers, m)
	}
	hosts := strings.Join(addresses(c.Controllers...), ",")
	if out, err := exec.Command(s.Binary, "cluster", "init", files, "--hosts", hosts, "--blob", s.BlobURL, "--config-dir", ".").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("weir cluster init: %w: %s", err, out)
	}
	trust, err := tlsfiles.Open(tlsfiles.Files{CA: filepath.Join(files, "ca.pem")}, nil)
	if err != nil {
		return nil, err
	}
	token, err := os.ReadFile(filepath.Join(files, "admin.token"))
	c.Token, c.trust = strings.TrimSpace(string(token)), trust.ClientConfig()
	return c, errors.Join(err, c.assignPorts())
}

// assignPorts replaces the default ports in the configuration files with unused ones.
func (c *Cluster) assignPorts() error {
	var pairs, natsURLs []string
	for _, port := range []string{":7070", ":7080", ":4222", ":6222"} {
		address, err := freeAddress()
		if err != nil {
			return err
		}
		pairs = append(pairs, port+"\n", address[strings.LastIndexByte(address, ':'):]+"\n")
	}
	ports := strings.NewReplacer(pairs...)
	for _, m := range c.Controllers {
		address := func(port string) string { return m.Address + strings.TrimSpace(ports.Replace(port+"\n")) }
		c.URLs, natsURLs = append(c.URLs, "https://"+address(":7070")), append(natsURLs, "tls://"+address(":4222"))
		file := filepath.Join(m.Dir, "weir.yaml")
		text, err := os.ReadFile(file)
		if err := errors.Join(err, os.WriteFile(file, []byte(ports.Replace(string(text))), 0o600)); err != nil {
			return err
		}
	}
	c.NATSURL = strings.Join(natsURLs, ",")
	return nil
}

// diskDir contains the data directories of three servers.
func (c *Cluster) diskDir() string { return filepath.Join(c.Dir, "disk") }

func natsLogin(trust *tls.Config, token string) []nats.Option {
	if trust == nil {
		return nil
	}
	return []nats.Option{nats.Secure(trust), nats.Token(token)}
}

// diskFaults require three servers.
var diskFaults = []fault{
	{"lose a disk", 2, (*clusterChaos).loseDisk},
	{"lose a disk while another server is behind", 2, (*clusterChaos).loseDiskOfMajority},
	{"cut the power of all servers", 4, (*clusterChaos).cutPower},
}

func (m *Member) loseDisk() error {
	m.Kill()
	return os.RemoveAll(m.Flag("--data-dir"))
}

// awaitInput publishes more input, and waits until some of it is acknowledged.
func (c *clusterChaos) awaitInput(ctx context.Context) error {
	before := c.feed.Count()
	c.feed.Allow(float64(before)/float64(c.o.Records) + 0.5/float64(len(c.faults)+1))
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for c.feed.Count() == before && before < int64(c.o.Records) {
		if err := pause(ctx, pollEvery); err != nil {
			return fmt.Errorf("wait for NATS to acknowledge input: %w", err)
		}
	}
	return nil
}

func (c *clusterChaos) loseDisk(ctx context.Context) error {
	return errors.Join(c.awaitInput(ctx), c.leader(ctx).loseDisk())
}

// loseDiskOfMajority leaves acknowledged input on only one disk, and starts the other two servers first.
func (c *clusterChaos) loseDiskOfMajority(ctx context.Context) error {
	order := c.rng.Perm(len(c.cluster.Controllers))
	stale, empty := c.cluster.Controllers[order[0]], c.cluster.Controllers[order[1]]
	if err := c.awaitInput(ctx); err != nil {
		return err
	}
	stale.Kill()
	if err := c.awaitInput(ctx); err != nil {
		return err
	}
	verify, err := c.writeNewStream(ctx)
	if err != nil {
		return err
	}
	c.cluster.Kill()
	if err := empty.loseDisk(); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, 3*c.o.Suspended)
	defer cancel()
	if startAll(limited, []*Member{stale, empty}) == nil {
		return errors.New("an empty server and a stale one have elected a leader")
	}
	c.cluster.Kill()
	// The admission waits for JetStream's next snapshot, which can take longer than one start is allowed to.
	if err := retryFor(ctx, 2*patience, c.heal); err != nil {
		return err
	}
	return errors.Join(retryFor(ctx, patience, verify), stale.checkNATSClusterSize())
}

// checkNATSClusterSize verifies that JetStream has not adapted to a server that was waiting for admission.
func (m *Member) checkNATSClusterSize() error {
	peers, err := os.ReadFile(filepath.Join(m.Flag("--data-dir"), "nats/jetstream/$SYS/_js_/_meta_/peers.idx"))
	if err == nil && !strings.HasPrefix(string(peers), "\x03") {
		return fmt.Errorf("%s has a JetStream cluster size other than 3: %q", m.Name, peers)
	}
	return err
}

// writeNewStream creates a stream with one message, and returns a function that reads the message.
func (c *clusterChaos) writeNewStream(ctx context.Context) (func(context.Context) error, error) {
	js, err := jetstream.New(c.nc)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("fault%d", c.now)
	var stream jetstream.Stream
	err = retryFor(ctx, patience, func(ctx context.Context) (err error) {
		if stream, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Replicas: 3}); err == nil {
			_, err = js.Publish(ctx, name, nil)
		}
		return err
	})
	return func(ctx context.Context) error { _, err := stream.GetMsg(ctx, 1); return err }, err
}

// retryFor retries after any error. It sets no deadline, so that each attempt uses its client's default timeout.
func retryFor(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	for begin := time.Now(); ; {
		if err := try(ctx); err == nil || time.Since(begin) > limit || pause(ctx, pollEvery) != nil {
			return err
		}
	}
}

func (c *clusterChaos) cutPower(ctx context.Context) error {
	return errors.Join(c.awaitInput(ctx), c.disk.Cut(c.cluster.Kill))
}

func (c *clusterChaos) mountDisk() (err error) {
	if err = os.MkdirAll(c.cluster.diskDir(), 0o700); err == nil {
		c.disk, err = powercut.MountExt4(c.cluster.diskDir(), filepath.Join(c.o.Dir, "disk.img"))
	}
	return err
}

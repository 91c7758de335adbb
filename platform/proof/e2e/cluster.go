package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
)

// Cluster is a log, controllers and workers, each a process of its own.
type Cluster struct {
	Dir         string
	NATSURL     string
	Log         *Member // a server whose NATS is all that is used of it; nil with three servers
	Controllers []*Member
	Workers     []*Member
	URLs        []string // of the controllers
	Token       string   // of an admin; empty: nobody is asked for one
	gated       bool
	trust       *tls.Config // of three servers
}

// ClusterSetup says how large a cluster is.
type ClusterSetup struct {
	Binary               string
	Other                string // runs every second worker, the first included; empty: Binary does
	Dir                  string
	Controllers, Workers int
	Slots                int
	BlobURL              string
	WorkerArgs           []string
	Network              *Network // gives each process a host of its own; nil: all are on this machine's loopback
	// TLS are the files of every process, all three. With them they speak TLS, want
	// certificates of each other, and ask for tokens.
	TLS tlsfiles.Files
}

// NewCluster makes the members; none of them lives yet.
func NewCluster(s ClusterSetup) (*Cluster, error) {
	c := &Cluster{Dir: s.Dir, gated: s.Network != nil || s.TLS.Any()}
	var errs []error
	member := func(name string) *Member {
		m := &Member{Name: name, Binary: s.Binary, Log: filepath.Join(s.Dir, name+".log"), Address: "127.0.0.1"}
		if s.Network != nil {
			var err error
			m.Address, m.On, err = s.Network.Host(name)
			errs = append(errs, err)
		}
		return m
	}
	// port gives an address on a member's host.
	port := func(m *Member, number int) string {
		if s.Network != nil {
			return fmt.Sprintf("%s:%d", m.Address, number)
		}
		address, err := freeAddress()
		errs = append(errs, err)
		return address
	}
	var open []string // what a process needs that is open to the network, or seems to be
	keyFile := filepath.Join(s.Dir, "secrets.key")
	if s.Network != nil {
		open = []string{"--auth", "on", "--plain-http"}
		_, err := secrets.GenerateKey(keyFile)
		errs = append(errs, err)
	}
	scheme := "http://"
	if s.TLS.Any() {
		scheme = "https://"
		open = []string{"--auth", "on", "--tls-cert", s.TLS.Cert, "--tls-key", s.TLS.Key, "--tls-client-ca", s.TLS.CA, "--tls-ca", s.TLS.CA}
	}
	args := func(m *Member, args ...string) {
		m.Args = append(args, "--data-dir", filepath.Join(s.Dir, m.Name), "--log-level", "info")
	}
	c.Log = member("log")
	nats := port(c.Log, 4222)
	c.NATSURL = "nats://" + nats
	args(c.Log, "server", "--role", "controller", "--listen", "127.0.0.1:0", "--nats-listen", nats, "--auth", "off") // stands for an external NATS server
	var raft, listen []string
	for i := range s.Controllers {
		m := member(fmt.Sprintf("controller-%d", i+1))
		c.Controllers = append(c.Controllers, m)
		raft, listen = append(raft, port(m, 7071)), append(listen, port(m, 7070))
		c.URLs = append(c.URLs, scheme+listen[i])
	}
	for i, m := range c.Controllers {
		more := []string{"server", "--role", "controller,gateway", "--listen", listen[i], "--nats", c.NATSURL, "--blob", s.BlobURL}
		if s.Controllers > 1 {
			more = append(more, "--raft-listen", raft[i], "--peers", strings.Join(raft, ","))
		}
		if s.Network != nil {
			more = append(more, "--secrets-key-file", keyFile) // it authenticates the Raft port
		}
		args(m, append(more, open...)...)
	}
	for i := range s.Workers {
		m := member(fmt.Sprintf("worker-%d", i+1))
		if s.Other != "" && i%2 == 0 {
			m.Binary = s.Other
		}
		c.Workers = append(c.Workers, m)
		more := []string{"worker", "--join", strings.Join(c.URLs, ","), "--slots", fmt.Sprint(s.Slots), "--listen", port(m, 7070), "--drain-timeout", "5s"}
		args(m, append(append(more, open...), s.WorkerArgs...)...)
	}
	return c, errors.Join(errs...)
}

// Start brings everybody up: the log first, controllers beside each other, since
// they need a majority, then workers.
func (c *Cluster) Start(ctx context.Context) error {
	if err := startAll(ctx, c.natsMembers()); err != nil {
		return err
	}
	if err := startAll(ctx, c.Controllers); err != nil {
		return err
	}
	if c.gated && c.Token == "" {
		if err := c.firstToken(ctx); err != nil {
			return err
		}
	}
	return startAll(ctx, c.Workers)
}

// firstToken waits for the token that the controller makes which leads first.
func (c *Cluster) firstToken(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	defer cancel()
	for {
		for _, m := range c.Controllers {
			text, err := os.ReadFile(filepath.Join(c.Dir, m.Name, "admin.token"))
			if err != nil {
				continue // another has it
			}
			c.Token = strings.TrimSpace(string(text))
			for _, w := range c.Workers {
				w.Env = append(w.Env, "WEIR_TOKEN="+c.Token)
			}
			return nil
		}
		if err := pause(ctx, pollEvery); err != nil {
			return fmt.Errorf("wait for a controller to write the first token: %w", err)
		}
	}
}

func startAll(ctx context.Context, members []*Member) error {
	errs := make([]error, len(members))
	done := make(chan struct{})
	for i, m := range members {
		go func() {
			if !m.Up() {
				errs[i] = m.Start(ctx)
			}
			done <- struct{}{}
		}()
	}
	for range members {
		<-done
	}
	return errors.Join(errs...)
}

// natsMembers returns the members that run NATS.
func (c *Cluster) natsMembers() []*Member {
	if c.Log == nil {
		return c.Controllers
	}
	return []*Member{c.Log}
}

// Members lists all.
func (c *Cluster) Members() []*Member {
	if c.Log == nil {
		return c.Controllers
	}
	return append(append([]*Member{c.Log}, c.Controllers...), c.Workers...)
}

// Kill ends everybody.
func (c *Cluster) Kill() {
	for _, m := range c.Members() {
		m.Kill()
	}
}

// Stop ends everybody in order: workers, controllers, the log.
func (c *Cluster) Stop() error {
	var errs []error
	groups := [][]*Member{c.Workers, c.Controllers, {c.Log}}
	if c.Log == nil {
		groups = groups[:1]
	}
	for _, group := range groups {
		for _, m := range group {
			errs = append(errs, m.Stop())
		}
	}
	return errors.Join(errs...)
}

// Client returns an admin's client for a controller.
func (c *Cluster) Client(controller int) *Client {
	return newTLSClient(c.URLs[controller], c.Token, c.trust)
}

// DialNATS connects to the cluster's NATS servers.
func (c *Cluster) DialNATS() (*nats.Conn, error) {
	return DialNATS(c.NATSURL, natsLogin(c.trust, c.Token)...)
}

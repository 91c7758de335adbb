// Package natstest starts clusters of NATS servers for tests. It does not depend on the code under test.
package natstest

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testport"
)

// readyWait is how long a cluster may take to elect a leader.
const readyWait = 30 * time.Second

// Server starts a single server with JetStream and the given options.
func Server(t testing.TB, o *server.Options) *server.Server {
	t.Helper()
	o.DontListen = true
	return start(t, o)
}

// Listening is like Server, but the server accepts connections at its ClientURL.
func Listening(t testing.TB, o *server.Options) *server.Server {
	t.Helper()
	o.Host, o.Port = "127.0.0.1", server.RANDOM_PORT
	s := start(t, o)
	if !s.ReadyForConnections(readyWait) {
		t.Fatalf("the NATS server was not ready after %s", readyWait)
	}
	return s
}

// HubAndLeaf starts a server in the JetStream domain "hub", and a leaf node of it that has its own JetStream in the domain
// "leaf". Both accept connections.
func HubAndLeaf(t testing.TB) (hub, leaf *server.Server) {
	t.Helper()
	remote := routes(t, 1)
	port, err := strconv.Atoi(remote[0].Port())
	if err != nil {
		t.Fatal(err)
	}
	hub = Listening(t, &server.Options{ServerName: "hub", JetStreamDomain: "hub", LeafNode: server.LeafNodeOpts{Host: "127.0.0.1", Port: port}})
	leaf = Listening(t, &server.Options{ServerName: "leaf", JetStreamDomain: "leaf", LeafNode: server.LeafNodeOpts{Remotes: []*server.RemoteLeafOpts{{URLs: remote}}}})
	nc := Connect(t, leaf)
	for deadline := time.Now().Add(readyWait); ; time.Sleep(10 * time.Millisecond) {
		_, err := nc.Request("$JS.hub.API.INFO", nil, time.Second)
		if err == nil {
			return hub, leaf
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// Cluster starts three servers that replicate streams, and connects to one.
func Cluster(t testing.TB) *nats.Conn {
	t.Helper()
	return Connect(t, Servers(t)[0])
}

// Servers starts a cluster of three servers.
func Servers(t testing.TB) []*server.Server {
	t.Helper()
	routes := routes(t, 3)
	servers := make([]*server.Server, len(routes))
	for i, route := range routes {
		port, err := strconv.Atoi(route.Port())
		if err != nil {
			t.Fatal(err)
		}
		servers[i] = start(t, &server.Options{
			ServerName: fmt.Sprint("n", i), Host: "127.0.0.1", Port: server.RANDOM_PORT, Routes: routes,
			Cluster: server.ClusterOpts{Name: "c", Host: "127.0.0.1", Port: port},
		})
	}
	await(t, Connect(t, servers[0]))
	return servers
}

func start(t testing.TB, o *server.Options) *server.Server {
	t.Helper()
	o.NoSigs, o.JetStream, o.StoreDir, o.DisableJetStreamBanner = true, true, t.TempDir(), true
	s, err := server.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	return s
}

// Connect opens an in-process connection to a server.
func Connect(t testing.TB, s *server.Server) *nats.Conn {
	t.Helper()
	nc, err := nats.Connect("", nats.InProcessServer(s), nats.MaxReconnects(-1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

// routes returns free local addresses.
func routes(t testing.TB, count int) []*url.URL {
	t.Helper()
	out := make([]*url.URL, count)
	for i := range out {
		out[i] = &url.URL{Scheme: "nats", Host: testport.Address(t)}
	}
	return out
}

// await returns when the cluster can place three replicas.
func await(t testing.TB, nc *nats.Conn) {
	t.Helper()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	probe := jetstream.StreamConfig{Name: "probe", Subjects: []string{"probe"}, Replicas: 3}
	for deadline := time.Now().Add(readyWait); ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err := js.CreateStream(ctx, probe)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

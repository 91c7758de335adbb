package server

import (
	"context"
	"errors"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/memnet"
)

// A leader that is cut off still regards itself as the leader for a while, and does not know what its successor uses.
func TestALeaderWithoutAMajorityDeletesNothing(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	nats, err := embednats.Start(ctx, embednats.Options{DataDir: t.TempDir()})
	must(nil, err)
	defer nats.Close()
	conn, err := nats.Connect("test")
	must(nil, err)
	defer conn.Close()
	blobs, graph, manifest := memblob.New(memblob.Options{}), objects.Graphs+"unused", snapshot.SavepointPrefix+"unused"
	for _, name := range []string{graph, manifest} {
		must(blob.PutBytes(ctx, blobs, name, nil))
	}

	net, peers := memnet.New(), []raftmeta.Peer{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}
	var nodes []*raftmeta.Node
	for _, p := range peers {
		n, err := raftmeta.Open(ctx, raftmeta.Options{NodeID: p.ID, DataDir: t.TempDir(), Advertise: p.Address, Peers: peers, Transport: net.Join(p.ID), HeartbeatTimeout: time.Second})
		must(nil, err)
		defer n.Close()
		nodes = append(nodes, n)
	}
	var leader *raftmeta.Node
	var service *topics.Service
	for i := 0; ; i++ {
		leader = nodes[i%len(nodes)]
		service = topics.New(topics.Options{Node: leader, Conn: conn})
		defer service.Close()
		if _, err = service.Create(ctx, &weirv1.CreateTopicRequest{Name: "t"}); err == nil {
			break
		}
		if _, exists := service.Topic("default", "t"); exists && leader.Leads() && service.Reconcile(ctx) == nil {
			break
		}
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			t.Fatal(err)
		}
	}
	definitions := pipelines.New(pipelines.Options{Node: leader, Blobs: blobs})
	gc := &garbageCollector{raft: &raftNode{Node: leader}, objects: &objectStore{blobs: blobs}}
	must(definitions.Sweep(ctx, time.Now()))

	net.Cut("a", "b")
	net.Cut("a", "c")
	net.Cut("b", "c")
	for name, remove := range map[string]func(context.Context) error{
		"topic": func(ctx context.Context) error {
			_, err := service.Delete(ctx, &weirv1.DeleteTopicRequest{Name: "t"})
			return err
		},
		"definitions": func(ctx context.Context) error {
			_, err := definitions.Sweep(ctx, time.Now().Add(pipelines.OrphanAge))
			return err
		},
		"manifest": func(ctx context.Context) error { return gc.deleteUnusedManifest(ctx, manifest) },
		"leftovers": func(ctx context.Context) error {
			return (&leftovers{gc: gc, clock: time.Now}).sweep(ctx, leader.View())
		},
	} {
		limited, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		if err := remove(limited); err == nil {
			t.Errorf("%s: the deletion has succeeded", name)
		}
		cancel()
	}
	topic, _ := service.Topic("default", "t")
	left := 0
	for _, failure := range blobs.List(ctx, "") {
		left, err = left+1, failure
	}
	if err := errors.Join(err, jetstream.Verify(ctx, conn, topic)); err != nil || left != 2 {
		t.Errorf("%d of 2 objects are left: %v", left, err)
	}
}

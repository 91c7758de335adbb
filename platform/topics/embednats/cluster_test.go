package embednats

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/auth/tlstest"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/testport"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

const replicatedMessages = 20

// clusterRig has three servers, and two streams with three replicas.
type clusterRig struct {
	*testing.T
	ctx     context.Context
	options [ClusterSize]Options
	servers [ClusterSize]*Server
}

var replicatedStreams = []string{"WEIR_a", "WEIR_b"}

func newClusterRig(t *testing.T) *clusterRig {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	r, authority := &clusterRig{T: t, ctx: ctx}, tlstest.NewAuthority(t, "nats")
	pair, err := tls.LoadX509KeyPair(authority.Pair(time.Now().Add(time.Hour)))
	r.must(err)
	peers := []string{testport.Address(t), testport.Address(t), testport.Address(t)}
	for i, address := range peers {
		r.options[i] = Options{DataDir: filepath.Join(t.TempDir(), "nats"), Name: fmt.Sprint("n", i), Cluster: &Cluster{
			Listen: address, Peers: peers, CatalogEnd: func() (LogEnd, bool) { return LogEnd{}, true },
			TLS: &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: authority.Pool(), RootCAs: authority.Pool()},
		}}
	}
	t.Cleanup(r.stop)
	r.start()
	js, err := jetstream.New(connect(t, r.servers[0]))
	r.must(err)
	for _, name := range replicatedStreams {
		r.eventually(func(ctx context.Context) error {
			_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Replicas: ClusterSize})
			return err
		})
		for i := range replicatedMessages {
			r.eventually(func(ctx context.Context) error {
				_, err := js.Publish(ctx, name, nil, jetstream.WithMsgID(fmt.Sprint(i)))
				return err
			})
		}
	}
	r.requireReplicas()
	return r
}

func (r *clusterRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *clusterRig) eventually(try func(context.Context) error) {
	r.Helper()
	for {
		ctx, cancel := context.WithTimeout(r.ctx, 2*time.Second)
		err := try(ctx)
		if cancel(); err == nil {
			return
		}
		if !backoff.Sleep(r.ctx, readyStep) {
			r.Fatal(err)
		}
	}
}

func (r *clusterRig) start() {
	var started sync.WaitGroup
	var errs [ClusterSize]error
	for i, o := range r.options {
		started.Go(func() { r.servers[i], errs[i] = Start(r.ctx, o) })
	}
	started.Wait()
	r.must(errors.Join(errs[:]...))
}

func (r *clusterRig) stop() {
	for i, s := range r.servers {
		if r.servers[i] = nil; s != nil {
			s.Close()
		}
	}
}

func (r *clusterRig) requireReplicas() {
	r.Helper()
	r.eventually(func(context.Context) error {
		for _, s := range r.servers {
			for _, name := range replicatedStreams {
				if got := s.storeReport().Streams[name]; got.First != 1 || got.Last != replicatedMessages || got.Deleted > 0 || got.CatchingUp {
					return fmt.Errorf("stream %s on %s: %+v", name, s.launcher.get().Name(), got)
				}
			}
		}
		return nil
	})
}

func (r *clusterRig) damageBlock(server, stream int) error {
	return os.Truncate(filepath.Join(string(storecheck.Stream(r.options[server].DataDir, replicatedStreams[stream])), "msgs", "1.blk"), 7)
}

func TestServersThatStartWithDamagedFilesRecover(t *testing.T) {
	t.Parallel()
	member := func(r *clusterRig, i int) string { return filepath.Join(r.options[i].DataDir, memberFile) }
	for name, c := range map[string]struct {
		quick  bool
		damage func(*clusterRig) error
	}{
		"different streams and member files": {true, func(r *clusterRig) error {
			return errors.Join(r.damageBlock(0, 0), r.damageBlock(1, 1), os.WriteFile(member(r, 0), []byte("n1"), 0), os.Remove(member(r, 1)),
				os.Truncate(r.options[2].DataDir+memberCopySuffix, 1))
		}},
		"same stream":       {false, func(r *clusterRig) error { return errors.Join(r.damageBlock(0, 0), r.damageBlock(1, 0)) }},
		"removed directory": {false, func(r *clusterRig) error { return os.RemoveAll(r.options[0].DataDir) }},
		"metadata and stream": {false, func(r *clusterRig) error {
			return errors.Join(os.Remove(filepath.Join(string(storecheck.Group(r.options[0].DataDir, metaGroup)), "tav.idx")), r.damageBlock(1, 0))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.quick {
				testseed.SkipUnlessFull(t)
			}
			t.Parallel()
			r := newClusterRig(t)
			groups := r.servers[0].raftGroups()
			r.stop()
			for name, group := range groups {
				term, index, err := storecheck.Group(r.options[0].DataDir, name).LogEnd()
				if err != nil || (LogEnd{term, index}).before(LogEnd{group.PTerm, group.PIndex}) || term > group.PTerm+5 || index > group.PIndex+20 {
					t.Errorf("group %s had the entry %d of term %d, and its files end at %d of term %d: %v", name, group.PIndex, group.PTerm, index, term, err)
				}
			}
			r.must(c.damage(r))
			r.start()
			r.requireReplicas()
		})
	}
}

func TestTheOnlyRunningServerMustHaveEveryAcknowledgedEntry(t *testing.T) {
	dir := t.TempDir()
	stream, group := storecheck.Stream(dir, "s"), storecheck.Group(dir, "g")
	if err := os.MkdirAll(filepath.Join(string(group), "snapshots", "snap.2.9"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		own      storecheck.Store
		other    string
		end      LogEnd
		leads    bool
		admitted bool
	}{
		"other stream":       {stream, "t", LogEnd{2, 1}, false, true},
		"deposed leader":     {stream, "t", LogEnd{2, 9}, true, false},
		"complete copy":      {stream, "g", LogEnd{2, 9}, false, true},
		"shorter log":        {stream, "s", LogEnd{2, 8}, false, false},
		"older term":         {stream, "s", LogEnd{1, 50}, false, false},
		"unknown end of log": {group, "s", LogEnd{2, 9}, false, false},
		"metadata":           {storecheck.Group(dir, metaGroup), "t", LogEnd{2, 9}, false, false},
	} {
		report := storeReport{Streams: map[string]replica{"s": {Group: "g", CatchingUp: !c.leads}}}
		err := newReplicaRepair(damages{c.own: {}}).checkOnlyPeer(dir, memberStatus{Logs: map[string]LogEnd{"g": c.end}}, report, memberStatus{Damaged: []string{c.other}})
		if (err == nil) != c.admitted {
			t.Errorf("%s: %v", name, err)
		}
	}
}

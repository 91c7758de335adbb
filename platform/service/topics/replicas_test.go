package topics

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func serviceOn(t *testing.T, conn *nats.Conn) *Service {
	t.Helper()
	node, err := raftmeta.Open(t.Context(), raftmeta.Options{NodeID: "node-1", DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Close(); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := node.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	s := New(Options{Node: node, Conn: conn})
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// copies returns the number of replicas of a topic's stream.
func copies(t *testing.T, s *Service, name string) int {
	t.Helper()
	js, err := nats_js.New(s.Conn())
	if err != nil {
		t.Fatal(err)
	}
	stream, err := js.Stream(t.Context(), jetstream.StreamName("default", name))
	if err != nil {
		t.Fatal(err)
	}
	return stream.CachedInfo().Config.Replicas
}

func TestThreeNATSServersDefaultToThreeReplicas(t *testing.T) {
	s := serviceOn(t, natstest.Cluster(t))
	for name, asked := range map[string]uint32{"usual": 0, "one": 1, "three": 3} {
		if _, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: name, Partitions: 1, Replicas: asked}); err != nil {
			t.Fatal(err)
		}
		want := int(asked)
		if asked == 0 {
			want = 3
		}
		got, err := s.Get(t.Context(), &weirv1.GetTopicRequest{Name: name})
		if err != nil || int(got.GetReplicas()) != want || copies(t, s, name) != want {
			t.Errorf("%s: %d copies, the answer says %d, want %d: %v", name, copies(t, s, name), got.GetReplicas(), want, err)
		}
	}
	if letters, err := s.CreateSystem(t.Context(), "default", "letters", SystemDeadLetters, catalog.Retention{}); err != nil || letters.Replicas != 3 {
		t.Errorf("a topic of Weir's own: %+v, %v", letters, err)
	}
	if name := s.Single(t.Context()); name != "default/one" {
		t.Errorf("one server keeps %q alone", name)
	}
	for asked, want := range map[uint32]string{5: "too few servers", 6: "use 1 to 5"} {
		_, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "many", Replicas: asked})
		if !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%d copies: %v", asked, err)
		}
	}
	if _, there := s.Topic("default", "many"); there {
		t.Error("a topic that was refused is there")
	}
}

func TestOneNATSServerKeepsOneReplica(t *testing.T) {
	server, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	conn, err := server.Connect(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	s := serviceOn(t, conn)
	if _, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "usual"}); err != nil || copies(t, s, "usual") != 1 {
		t.Errorf("%v", err)
	}
	if _, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "three", Replicas: 3}); !errors.Is(err, jetstream.ErrFewServers) {
		t.Errorf("three copies: %v", err)
	}
}

func TestStreamsThatWereCreatedWithOneReplicaRegainTheOthers(t *testing.T) {
	t.Parallel()
	s := serviceOn(t, natstest.Cluster(t))
	js, err := nats_js.New(s.Conn())
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nil, err)
	must(s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "one", Replicas: 1}))
	must(s.options.Node.Propose(t.Context(), &catalog.CreateTopic{
		At: 1, Namespace: "default", Name: "letters", Stream: jetstream.StreamName("default", "letters"), Partitions: 1, Layout: catalog.LayoutFrames, Replicas: 3,
	}))
	letters, _ := s.Topic("default", "letters")
	letters.Replicas = 1 // as while a server is down
	must(nil, jetstream.Create(t.Context(), s.Conn(), letters))
	must(js.Publish(t.Context(), letters.Normalize().PublicSubject("k"), nil))
	for _, name := range []string{"shared", "foreign"} {
		must(js.CreateStream(t.Context(), nats_js.StreamConfig{Name: name}))
	}
	want := map[string]int{jetstream.StreamName("default", "one"): 1, letters.Stream: 3, "shared": 3, "foreign": 1}
	for deadline := time.Now().Add(time.Minute); len(want) > 0; time.Sleep(50 * time.Millisecond) {
		_, err := s.RestoreReplicas(t.Context(), "shared", "missing")
		for name, replicas := range want {
			if stream, err := js.Stream(t.Context(), name); err == nil && (replicas == 1 || name == "shared" || stream.CachedInfo().State.Msgs == 1) &&
				stream.CachedInfo().Config.Replicas == replicas && len(stream.CachedInfo().Cluster.Replicas) == replicas-1 {
				delete(want, name)
			}
		}
		if time.Now().After(deadline) {
			t.Fatalf("streams do not have the replicas %v: %v", want, err)
		}
	}
}

package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

// everyRow reads each partition with its own reader, until done is closed and everything has been read.
func everyRow(ctx context.Context, t *testing.T, src *Source, done <-chan struct{}) [][]string {
	t.Helper()
	rows := make([][]string, src.cfg.Topic.Partitions)
	var reading sync.WaitGroup
	for p := range rows {
		r := openSplit(t, src, p, nil)
		reading.Go(func() {
			for {
				select {
				case <-done:
					last, err := LastSequence(ctx, src.nc, src.cfg.Topic, p)
					if err != nil || r.(*reader).seen >= last && r.(*reader).held == nil {
						return
					}
				default:
				}
				wait, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
				f, err := r.Next(wait)
				cancel()
				if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
					continue
				}
				if err != nil {
					t.Errorf("partition %d after %d records: %v", p, len(rows[p]), err)
					return
				}
				if f.Skipped != nil {
					t.Errorf("partition %d after %d records: skipped %v", p, len(rows[p]), f.Skipped)
				}
				if f.Batch != nil {
					rows[p] = append(rows[p], texts(f.Batch)...)
					f.Batch.Release()
				}
			}
		})
	}
	reading.Wait()
	return rows
}

func TestAReplicatedTopicLosesNothingWhileItsLeaderChanges(t *testing.T) {
	nc := natstest.Cluster(t)
	for _, policy := range []connector.LostPolicy{connector.FailOnLoss, connector.SkipLoss} {
		t.Run(string(policy), func(t *testing.T) {
			topic := create(t, nc, Topic{Name: string(policy), Partitions: 2, Layout: Records, Replicas: 3})
			src := sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: quick, OnDataLost: policy})
			js, err := nats_js.New(nc, nats_js.WithPublishAsyncTimeout(2*time.Second)) // a leader that steps down drops some acks
			if err != nil {
				t.Fatal(err)
			}
			key, done := keys(2), make(chan struct{})
			go func() {
				defer close(done)
				for i := range 3000 {
					if i%1000 == 500 {
						// The leader can step down without responding.
						_, _ = nc.Request("$JS.API.STREAM.LEADER.STEPDOWN."+topic.Stream, nil, time.Second)
					}
					// Which of them were stored is read back below.
					if _, err := js.PublishAsync(topic.PublicSubject(string(key[i%2])), strconv.AppendInt(nil, int64(i), 10)); err != nil {
						t.Error(err)
					}
					if i%20 == 0 {
						time.Sleep(5 * time.Millisecond)
					}
				}
				<-js.PublishAsyncComplete()
			}()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			got := everyRow(ctx, t, src, done)
			bounded := sourceOf(t, nc, SourceConfig{Topic: topic, Bound: connector.UntilEnd})
			all := 0
			for p := range got {
				var want []string
				r := openSplit(t, bounded, p, nil)
				for {
					f, err := r.Next(ctx)
					if errors.Is(err, io.EOF) {
						break
					}
					if err != nil {
						t.Fatal(err)
					}
					if f.Batch != nil {
						want = append(want, texts(f.Batch)...)
						f.Batch.Release()
					}
				}
				all += len(want)
				if !slices.Equal(got[p], want) {
					t.Errorf("partition %d: %d records were read, the stream has %d", p, len(got[p]), len(want))
				}
			}
			if all < 1500 {
				t.Errorf("only %d of 3000 records were stored", all)
			}
		})
	}
}

// serveChanged starts a server whose stream info responses are modified. A stream without a name is reported as not found.
func serveChanged(t *testing.T, change func(*nats_js.StreamInfo)) *nats.Conn {
	t.Helper()
	s, err := server.NewServer(&server.Options{DontListen: true, NoSigs: true, DisableJetStreamBanner: true,
		JetStream: true, JetStreamDomain: "d", StoreDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	nc, err := nats.Connect("", nats.InProcessServer(s))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	_, err = nc.Subscribe("info.*", func(m *nats.Msg) {
		// A request with the domain's name bypasses the mapping.
		answer, err := nc.Request("$JS.d.API.STREAM.INFO."+strings.TrimPrefix(m.Subject, "info."), m.Data, 5*time.Second)
		if err != nil {
			return
		}
		var info nats_js.StreamInfo
		if json.Unmarshal(answer.Data, &info) == nil && info.Config.Name != "" {
			change(&info)
			answer.Data, _ = json.Marshal(info)
			if info.Config.Name == "" {
				answer.Data = []byte(`{"error":{"code":404,"err_code":10059,"description":"stream not found"}}`)
			}
		}
		_ = m.Respond(answer.Data)
	})
	if err == nil {
		err = s.GlobalAccount().AddMapping("$JS.API.STREAM.INFO.*", "info.{{wildcard(1)}}")
	}
	if err != nil {
		t.Fatal(err)
	}
	return nc
}

func TestAStaleLeaderIsRetriedAndNotMistakenForANewStream(t *testing.T) {
	var stale atomic.Int32 // the number of stale responses that remain
	nc := serveChanged(t, func(s *nats_js.StreamInfo) {
		s.Config.Replicas, s.Cluster = 3, &nats_js.ClusterInfo{Leader: "n1"}
		if left := stale.Add(-1); left >= 0 {
			s.State.LastSeq, s.State.Msgs = 2, 2
			if left%2 == 0 { // during an election
				s.Cluster.Leader = ""
			}
		}
	})
	for _, policy := range []connector.LostPolicy{connector.FailOnLoss, connector.SkipLoss} {
		t.Run(string(policy), func(t *testing.T) {
			topic := create(t, nc, Topic{Name: string(policy), Partitions: 1, Layout: Records})
			p := publisherOf(t, nc, topic)
			numbered(t, p, nil, 1, 5)
			src := sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: quick, OnDataLost: policy})
			r := openSplit(t, src, 0, nil)
			rows, _, at := readUntilDrained(t, r)
			for round := range 3 {
				stale.Store(3)
				if round == 2 { // a restart also encounters such a leader
					r = openSplit(t, src, 0, at)
				}
				for stale.Load() > 0 {
					wait, cancel := context.WithTimeout(within(t), 20*time.Millisecond)
					f, err := r.Next(wait)
					cancel()
					if err != nil && !errors.Is(err, context.DeadlineExceeded) || f.Skipped != nil {
						t.Fatalf("round %d: %v %v", round, err, f.Skipped)
					}
					if f.Batch != nil {
						rows = append(rows, texts(f.Batch)...)
						f.Batch.Release()
					}
				}
				numbered(t, p, nil, 6+round, 6+round)
				more, _, after := readUntilDrained(t, r)
				for len(more) == 0 {
					more, _, after = readUntilDrained(t, r)
				}
				rows, at = append(rows, more...), after
			}
			if want := []string{"-=1", "-=2", "-=3", "-=4", "-=5", "-=6", "-=7", "-=8"}; !slices.Equal(rows, want) {
				t.Errorf("%v, want %v", rows, want)
			}
		})
	}
}

func TestAnUnavailableStreamIsAwaitedBeforeItIsReportedMissing(t *testing.T) {
	var away atomic.Bool
	nc := serveChanged(t, func(s *nats_js.StreamInfo) {
		if away.Load() {
			s.Config.Name = ""
		}
	})
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
	p := publisherOf(t, nc, topic)
	numbered(t, p, nil, 1, 1)
	r := openSplit(t, sourceOf(t, nc, SourceConfig{Topic: topic, CheckInterval: quick, Patience: time.Minute}), 0, nil)
	readUntilDrained(t, r)

	away.Store(true)
	wait, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if f, err := r.Next(wait); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(f, err)
	}
	away.Store(false)
	numbered(t, p, nil, 2, 2)
	rows, _, _ := readUntilDrained(t, r)
	for len(rows) == 0 {
		rows, _, _ = readUntilDrained(t, r)
	}
	if !slices.Equal(rows, []string{"-=2"}) {
		t.Errorf("%v", rows)
	}
}

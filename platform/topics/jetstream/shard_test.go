package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

func TestShardsDivideThePartitionsAndLimits(t *testing.T) {
	var got []string
	for _, s := range (Topic{Name: "t", Partitions: 8, Streams: 3, MaxBytes: 800, MaxAge: time.Hour}).Shards() {
		got = append(got, fmt.Sprint(s.Stream, s.PartitionNumbers(), s.MaxBytes, s.MaxMessages, s.MaxAge))
	}
	want := []string{"WEIR_default+t+0[0 3 6] 300 0 1h0m0s", "WEIR_default+t+1[1 4 7] 300 0 1h0m0s", "WEIR_default+t+2[2 5] 200 0 1h0m0s"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, err := NewSource(nil, SourceConfig{Topic: Topic{Name: "t", Streams: 2}, Start: Start{Kind: AtSequence, Sequence: 5}}); !errors.Is(err, ErrSequence) {
		t.Errorf("starting at a sequence returned %v", err)
	}
}

func TestATransactionOverSeveralStreamsIsStoredOnceWhereverThePublisherFails(t *testing.T) {
	nc := serve(t)
	for _, maxAge := range []time.Duration{0, time.Hour} { // with a limit, each stream has a ledger
		for i, place := range []string{failpoint.SinkChunkPublished, failpoint.SinkAckLost} {
			for _, n := range []int{1, 20, 40} {
				topic := create(t, nc, Topic{Name: fmt.Sprintf("t%d-%d-%d", maxAge, i, n), Partitions: 5, Streams: 3, Layout: Records, MaxAge: maxAge})
				sink, w := recordSink(t, nc, topic)
				txn := recordTransaction(t, w, 40)
				ctx, cancel := context.WithCancel(t.Context())
				disarm := failpoint.Arm(place, n, func() error { cancel(); return failpoint.ErrInjected })
				err := sink.Publish(ctx, txn)
				disarm()
				cancel()
				if !errors.Is(err, failpoint.ErrInjected) {
					t.Fatalf("%s: got error %v, want the injected one", topic.Name, err)
				}
				successor, _ := recordSink(t, nc, topic)
				if err := successor.Secure(t.Context(), []connector.Transaction{txn}); err != nil {
					t.Fatal(err)
				}
				publish(t, successor, txn)
				publish(t, successor, txn)
				checkNumbers(t, numbers(t, nc, topic, false), modelRows(0, 40, 5))
			}
		}
	}
}

func TestATransactionIsInDoubtIfOneStreamWasRecreated(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Streams: 2, Layout: Records})
	sink, w := recordSink(t, nc, topic)
	txn := recordTransaction(t, w, 10)
	other := topic.Shards()[1]
	other.Incarnation++
	if err := errors.Join(Delete(t.Context(), nc, topic.Shards()[1]), Create(t.Context(), nc, other)); err != nil {
		t.Fatal(err)
	}
	if err := sink.Publish(t.Context(), txn); !errors.Is(err, connector.ErrInDoubt) || !strings.Contains(err.Error(), other.Stream) {
		t.Errorf("got %v, want doubt about stream %s", err, other.Stream)
	}
	if _, err := Stand(t.Context(), nc, topic); !errors.Is(err, ErrUnfit) {
		t.Errorf("Stand returned %v for streams of different incarnations", err)
	}
}

func TestLostRecordsAreDetectedPerStream(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 3, Streams: 2, Layout: Records}) // partitions 0 and 2, and 1
	p := publisherOf(t, nc, topic)
	fill := func(from, to int) {
		for _, key := range keys(3) {
			numbered(t, p, key, from, to)
		}
	}
	fill(1, 5)
	src := sourceOf(t, nc, SourceConfig{Topic: topic})
	at := map[string]connector.Position{}
	for partition := range 3 {
		r := openSplit(t, src, partition, nil)
		readUntilDrained(t, r)
		at[strconv.Itoa(partition)] = r.Position()
	}
	lostSplits := func() (splits []string) {
		lost, err := Lost(t.Context(), nc, topic, at)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range lost {
			splits = append(splits, l.Split)
		}
		return splits
	}
	// Purging what was read is no loss, although partition 0 ends before the stream does.
	purge(t, nc, topic.Shards()[0])
	fill(6, 8)
	if lag, err := Lag(t.Context(), nc, topic, at); err != nil || lag != 9 || lostSplits() != nil {
		t.Fatalf("lag %d (%v), want 9; lost %v, want none", lag, err, lostSplits())
	}
	purge(t, nc, topic.Shards()[1])
	if got := lostSplits(); !slices.Equal(got, []string{"t/1"}) {
		t.Errorf("lost %v, want t/1", got)
	}
	restored := sourceOf(t, nc, SourceConfig{Topic: topic})
	settled := restored.Settle(t.Context(), at)
	if rows, _, _ := readUntilDrained(t, openSplit(t, restored, 0, settled["0"])); len(rows) != 3 {
		t.Errorf("partition 0 returned %v, want three records", rows)
	}
	_, err := restored.Open(t.Context(), connector.Split{ID: "1"}, settled["1"])
	wantLost(t, err, 6, 8, "WEIR_default+t+1")
	purge(t, nc, topic.Shards()[0])
	if got := lostSplits(); !slices.Contains(got, "t/0") || !slices.Contains(got, "t/2") {
		t.Errorf("lost %v, want t/0 and t/2 too", got)
	}
}

// eventually retries an operation while a cluster elects leaders.
func eventually(t *testing.T, do func() error) {
	t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		err := do()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func addMapping(t *testing.T, servers []*server.Server, m Mapping) {
	t.Helper()
	for _, s := range servers {
		if err := s.GlobalAccount().AddMapping(m.Source, m.Destination); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCheckMapping(t *testing.T) {
	s := natstest.Servers(t)
	nc := natstest.Connect(t, s[0])
	topic := Topic{Name: "t", Partitions: 6, Streams: 3, Incarnation: 1}
	check := func(topic Topic, want error) {
		t.Helper()
		if err := CheckMapping(t.Context(), nc, topic); !errors.Is(err, want) {
			t.Errorf("%d partitions in %d streams: got %v, want %v", topic.Partitions, topic.Streams, err, want)
		}
	}
	check(topic, ErrMapping)
	check(Topic{Name: "t", Partitions: 4}, nil)
	addMapping(t, s, topic.Mapping())
	check(Topic{Name: "t", Partitions: 12, Streams: 3}, ErrMapping)
	check(Topic{Name: "t", Partitions: 4}, ErrMapping)
	check(Topic{Name: "t", Partitions: 6}, nil)
	eventually(t, func() error { return Create(t.Context(), nc, topic) })
	check(topic, nil)
	eventually(t, func() error {
		at, err := Check(t.Context(), nc, topic)
		if at.Messages > 0 {
			t.Errorf("%d probes were stored", at.Messages)
		}
		return err
	})
}

func TestCheckMappingNeedsOnlyTheRequiredPermissions(t *testing.T) {
	allowed := &server.Permissions{Publish: &server.SubjectPermission{}, Subscribe: &server.SubjectPermission{}}
	for _, p := range embednats.RequiredPermissions {
		to := allowed.Publish
		if p.Subscribe {
			to = allowed.Subscribe
		}
		to.Allow = append(to.Allow, p.Pattern)
	}
	topic := Topic{Name: "t", Partitions: 4, Streams: 2}
	s := natstest.Server(t, &server.Options{Users: []*server.User{{Username: "weir", Permissions: allowed}}, NoAuthUser: "weir"})
	nc := natstest.Connect(t, s)
	nc.SetErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	if err := CheckMapping(t.Context(), nc, topic); !errors.Is(err, ErrMapping) {
		t.Errorf("without a mapping: got %v, want %v", err, ErrMapping)
	}
	addMapping(t, []*server.Server{s}, topic.Mapping())
	if err := CheckMapping(t.Context(), nc, topic); err != nil {
		t.Errorf("with the mapping: %v", err)
	}
}

// spread returns an error unless each of three servers leads one stream with about a third of the topic's bytes.
func spread(ctx context.Context, nc *nats.Conn, topic Topic) error {
	if err := SpreadLeaders(ctx, nc, topic); err != nil {
		return err
	}
	info, err := Describe(ctx, nc, topic)
	if err != nil {
		return err
	}
	leaders := map[string]bool{}
	for _, s := range info.Streams {
		if leaders[s.Leader] || s.Bytes < info.Bytes/4 {
			return fmt.Errorf("the streams are not spread evenly: %+v", info.Streams)
		}
		leaders[s.Leader] = true
	}
	return nil
}

func TestAShardedTopicSpreadsOverAClusterAndSurvivesTheLossOfAnyServer(t *testing.T) {
	for victim := range 3 {
		t.Run(strconv.Itoa(victim), func(t *testing.T) {
			t.Parallel()
			servers := natstest.Servers(t)
			nc, ctx := natstest.Connect(t, servers[(victim+1)%3]), t.Context()
			topic := Topic{Name: "t", Partitions: 6, Streams: 3, Replicas: 3, Layout: Records, Incarnation: 1}.Normalize()
			addMapping(t, servers, topic.Mapping())
			eventually(t, func() error { return Create(ctx, nc, topic) })
			var sink *Sink
			epoch := func(checkpoint uint64, from int) (txn connector.Transaction) {
				sink = sinkOf(t, nc, SinkConfig{Topic: topic, Key: "key", NewEncoder: newPlainEncoder})
				rows := makeRows(from, 600, 100)
				defer rows.Release()
				eventually(t, func() error {
					w, err := sink.Open(ctx, connector.WriterID{Pipeline: "p", Sink: "out"})
					if err == nil {
						if err = w.Write(rows); err == nil {
							txn, err = w.Prepare(ctx, checkpoint)
						}
						err = errors.Join(err, w.Close())
					}
					return err
				})
				return txn
			}
			first := epoch(1, 0)
			eventually(t, func() error { return sink.Publish(ctx, first) })
			eventually(t, func() error { return spread(ctx, nc, topic) })

			second := epoch(2, 600)
			lost := make(chan struct{})
			go func() { defer close(lost); servers[victim].Shutdown() }()
			eventually(t, func() error { return sink.Publish(ctx, second) })
			<-lost
			third := epoch(3, 1200)
			eventually(t, func() error { return sink.Publish(ctx, third) })
			js := natsJS(t, nc)
			for n := 1800; n < 1812; n++ { // a plain client continues the sequence
				m := &nats.Msg{Subject: topic.PublicSubject(fmt.Sprint("k", n%100)), Header: nats.Header{nats.MsgIdHdr: {strconv.Itoa(n)}}, Data: fmt.Append(nil, n)}
				eventually(t, func() error { _, err := js.PublishMsg(ctx, m); return err })
			}

			var got map[string][]int64
			eventually(t, func() error {
				got = map[string][]int64{}
				count := 0
				err := Read(ctx, nc, topic, ReadOptions{Bound: connector.UntilEnd}, func(f Found) error {
					n, err := strconv.ParseInt(string(f.Value), 10, 64)
					if f.Partition != Partition(f.Key, topic.Partitions) {
						t.Errorf("key %s is in partition %d", f.Key, f.Partition)
					}
					got[string(f.Key)], count = append(got[string(f.Key)], n), count+1
					return err
				})
				if err == nil && count < 1812 { // a follower can be behind
					err = fmt.Errorf("read %d records, want 1812", count)
				}
				return err
			})
			checkNumbers(t, got, modelRows(0, 1812, 100))
		})
	}
}

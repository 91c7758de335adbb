package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

func sinkOf(t testing.TB, cfg SinkConfig) *Sink {
	t.Helper()
	if cfg.Brokers == nil {
		cfg.Cluster = cluster(t)
	}
	if cfg.Schema == nil {
		cfg.Schema = rowSchema
		cfg.NewEncoder = func() format.Encoder { return json.NewEncoder(rowSchema) }
	}
	if cfg.Guarantee == "" {
		cfg.Guarantee = connector.ExactlyOnce
	}
	cfg.Prefix, cfg.Compression = cmp.Or(cfg.Prefix, "weir-"), "zstd"
	if cfg.TransactionTimeout == 0 {
		cfg.TransactionTimeout = Patience
	}
	s, err := NewSink(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func byText() *rowkey.Encoder {
	e, err := rowkey.NewEncoder(rowSchema, []string{"s"}, rowkey.Auto)
	if err != nil {
		panic(err)
	}
	return e
}

// rows returns a batch of numbers.
func rows(from, n int) *batch.Batch {
	b := batch.NewBuilder(rowSchema)
	for i := from; i < from+n; i++ {
		b.Column(0).AppendInt64(int64(i))
		b.Column(1).AppendString(fmt.Sprint("key-", i%17))
		b.EndRow(0)
	}
	return b.Finish("in", 0)
}

func write(t testing.TB, w connector.Writer, from, n int) {
	t.Helper()
	b := rows(from, n)
	defer b.Release()
	if err := w.Write(b); err != nil {
		t.Fatal(err)
	}
}

// visible returns the numbers that read_committed consumers see, sorted.
func visible(t testing.TB, name string, partitions int) (all []int64) {
	t.Helper()
	awaitMarkers(t, name)
	s := sourceOf(t, SourceConfig{Topic: name, Bounded: true})
	for p := range partitions {
		got, _ := read(t, s, p, nil, everything)
		all = append(all, got...)
	}
	slices.Sort(all)
	return all
}

func TestSinkConformance(t *testing.T) {
	name := topic(t, 3)
	next := 0
	connectortest.Sink(t, connectortest.SinkCase{
		Open: func(t *testing.T) connector.Sink {
			return sinkOf(t, SinkConfig{Topic: name, Prefix: name, NewKey: byText})
		},
		Rows: func(n int) *batch.Batch {
			next += n
			return rows(next-n, n)
		},
		Visible: func(t *testing.T) (out []string) {
			for _, n := range visible(t, name, 3) {
				out = append(out, fmt.Sprint(n))
			}
			return out
		},
	})
}

func TestATransactionInterruptedAnywhereIsVisibleOnce(t *testing.T) {
	name, next := topic(t, 2), 0
	connectortest.SinkCut(t, func(t *testing.T, dial connectortest.Dial) connector.Sink {
		c := cluster(t)
		if dial != nil {
			c.Dial = dial
		}
		return sinkOf(t, SinkConfig{Cluster: c, Topic: name, NewKey: byText})
	}, connectortest.SinkCase{
		Rows: func(n int) *batch.Batch {
			next += n
			return rows(next-n, n)
		},
		Visible: func(t *testing.T) (out []string) {
			for _, n := range visible(t, name, 2) {
				out = append(out, fmt.Sprint(n))
			}
			return out
		},
	})
}

func TestAZombieCannotPublishAgain(t *testing.T) {
	name := topic(t, 1)
	id := connector.WriterID{Pipeline: "zombie", Sink: "sink"}
	zombie, heir := sinkOf(t, SinkConfig{Topic: name}), sinkOf(t, SinkConfig{Topic: name})
	w, err := zombie.Open(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	var txns []connector.Transaction
	for i := range 4 {
		write(t, w, i*10, 10)
		txn, err := w.Prepare(t.Context(), uint64(i+1))
		if err != nil {
			t.Fatal(err)
		}
		txns = append(txns, txn)
	}
	// The sinks take over from each other in turn, and each tries to publish every transaction committed so far.
	for i := range txns {
		for _, s := range []*Sink{zombie, heir, zombie} {
			for _, txn := range txns[:i+1] {
				for s.Publish(t.Context(), txn) != nil { // it was fenced, and claims the transactional ID again
				}
			}
		}
		same(t, "visible", visible(t, name, 1), upTo(0, (i+1)*10, 1))
	}
}

func TestATransactionWhoseMarkIsGoneIsInDoubt(t *testing.T) {
	admin := kadm.NewClient(tool(t))
	name := topic(t, 1)
	s := sinkOf(t, SinkConfig{Topic: name})
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "doubt", Sink: "sink"})
	if err != nil {
		t.Fatal(err)
	}
	prepare := func(checkpoint int) connector.Transaction {
		write(t, w, checkpoint*10, 10)
		txn, err := w.Prepare(t.Context(), uint64(checkpoint))
		if err != nil {
			t.Fatal(err)
		}
		return txn
	}
	if err := s.Publish(t.Context(), prepare(1)); err != nil {
		t.Fatal(err)
	}
	txn := prepare(2)
	if _, err := admin.DeleteGroups(t.Context(), "weir-doubt.sink.0"); err != nil {
		t.Fatal(err)
	}
	next := sinkOf(t, SinkConfig{Topic: name})
	if err := next.Publish(t.Context(), txn); !errors.Is(err, connector.ErrInDoubt) {
		t.Errorf("%v", err)
	}
	txn.Doubt = connector.AssumePublished
	if err := next.Publish(t.Context(), txn); err != nil {
		t.Error(err)
	}
	same(t, "visible", visible(t, name, 1), upTo(10, 20, 1))
	txn.Doubt = connector.PublishAgain
	if err := next.Publish(t.Context(), txn); err != nil {
		t.Error(err)
	}
	same(t, "visible", visible(t, name, 1), upTo(10, 30, 1))
}

// takeLess sets a topic's size limit and waits until the broker reports it. The broker enforces the limit before that.
func takeLess(t *testing.T, admin *kadm.Client, name, limit string) {
	t.Helper()
	if _, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: &limit}}, name); err != nil {
		t.Fatal(err)
	}
	for {
		configs, err := admin.DescribeTopicConfigs(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		config, err := configs.On(name, nil)
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(config.Configs, func(c kadm.Config) bool { return c.Key == "max.message.bytes" && c.MaybeValue() == limit }) {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestInvalidRecordsAreRejectedRowByRow(t *testing.T) {
	admin := kadm.NewClient(tool(t))
	name := topic(t, 1)
	takeLess(t, admin, name, "2000")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		s := sinkOf(t, SinkConfig{Topic: name, Guarantee: guarantee})
		w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "large", Sink: "sink"})
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(rowSchema)
		for i, text := range []string{"small", strings.Repeat("x", 2000), "small"} {
			b.Column(0).AppendInt64(int64(i))
			b.Column(1).AppendString(text)
			b.EndRow(0)
		}
		made := b.Finish("in", 0)
		var refused *connector.Refused
		if err := w.Write(made); !errors.As(err, &refused) || len(refused.Rows) != 1 || refused.Rows[0].Row != 1 || !strings.Contains(err.Error(), "limit is 2000") {
			t.Errorf("%v", err)
		}
		made.Release()
		txn, err := w.Prepare(t.Context(), 1)
		if err := errors.Join(err, s.Publish(t.Context(), txn), w.Close()); err != nil {
			t.Error(err)
		}
	}
	same(t, "visible", visible(t, name, 1), []int64{0, 0, 2, 2})
}

// The hashes are those of the tests of Kafka's own client.
func TestKeysChooseThePartitionsThatJavaChooses(t *testing.T) {
	const partitions = 1000
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic("t")
	for key, hash := range map[string]int32{
		"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536, "a-little-bit-longer-string": -1486304829, "abc": 479470107,
	} {
		if got, want := partitioner.Partition(&kgo.Record{Key: []byte(key)}, partitions), int(hash&0x7fffffff)%partitions; got != want {
			t.Errorf("%s is in partition %d, want %d", key, got, want)
		}
	}
}

func TestKeysHeadersTimestampsAndTombstonesRoundTrip(t *testing.T) {
	c := tool(t)
	in, out := topic(t, 1), topic(t, 1)
	if err := c.ProduceSync(t.Context(),
		&kgo.Record{Topic: in, Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0, 1}}}},
		&kgo.Record{Topic: in, Key: []byte("k")},
		&kgo.Record{Topic: in, Value: []byte{}},
	).FirstErr(); err != nil {
		t.Fatal(err)
	}
	plain := schema.Raw()
	source := sourceOf(t, SourceConfig{Topic: in, Bounded: true, Schema: plain, Tombstones: true, NewDecoder: rawDecoder})
	r, err := source.Open(t.Context(), connector.Split{ID: "0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := r.Next(t.Context())
	if err != nil || f.Batch == nil {
		t.Fatal(err)
	}
	s := sinkOf(t, SinkConfig{Topic: out, Schema: plain})
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "way", Sink: "sink"})
	if err != nil {
		t.Fatal(err)
	}
	err = w.Write(f.Batch)
	f.Batch.Release()
	txn, prepared := w.Prepare(t.Context(), 1)
	if err := errors.Join(err, prepared, s.Publish(t.Context(), txn), r.Close()); err != nil {
		t.Fatal(err)
	}
	text := func(topic string) (all []string) {
		reader := tool(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
		for len(all) < 3 {
			reader.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) {
				all = append(all, fmt.Sprintf("%#v %#v %v %d", r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli()))
			})
		}
		return all
	}
	if got, want := text(out), text(in); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestADeletedRowIsATombstone(t *testing.T) {
	name := topic(t, 1)
	s := sinkOf(t, SinkConfig{Topic: name, NewKey: byText, Mode: connector.Upsert})
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: "upsert", Sink: "sink"})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(rowSchema)
	for i, kind := range []batch.Kind{batch.Insert, batch.UpdateAfter, batch.Delete} {
		b.Column(0).AppendInt64(int64(i))
		b.Column(1).AppendString("k")
		b.EndChange(0, kind)
	}
	made := b.Finish("in", 0)
	err = w.Write(made)
	made.Release()
	txn, prepared := w.Prepare(t.Context(), 1)
	if err := errors.Join(err, prepared, s.Publish(t.Context(), txn)); err != nil {
		t.Fatal(err)
	}
	var got []string
	for reader := tool(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{name: {0: kgo.NewOffset().AtStart()}})); len(got) < 3; {
		reader.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { got = append(got, fmt.Sprintf("%s %s %t", r.Key, r.Value, r.Value == nil)) })
	}
	if want := []string{`k {"n":0,"s":"k"} false`, `k {"n":1,"s":"k"} false`, "k  true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// mail returns records that name their topics in a header, like those that functions send to an egress.
func mail(to ...string) *batch.Batch {
	b := batch.NewBuilder(schema.Raw())
	for i, topic := range to {
		b.Column(0).AppendString(fmt.Sprint("k", i))
		b.Column(1).AppendString(fmt.Sprint("v", i))
		b.Column(2).AppendInt64(1_700_000_000_000_000)
		b.Column(3).AppendMap()
		for _, h := range [][2]string{{"To", topic}, {"more", "x"}} {
			if h[1] == "" {
				continue
			}
			b.Column(3).AppendEntry()
			b.Column(3).MapKey().AppendString(h[0])
			b.Column(3).MapValue().AppendString(h[1])
		}
		b.EndRow(0)
	}
	return b.Finish("in", 0)
}

func TestRecordsGoToTheTopicsThatTheyName(t *testing.T) {
	one, two := topic(t, 1), topic(t, 3)
	fresh := one + "-that-a-broker-makes"
	for i, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		s := sinkOf(t, SinkConfig{Schema: schema.Raw(), TopicHeader: "To", Guarantee: guarantee})
		w, err := s.Open(t.Context(), connector.WriterID{Pipeline: one, Sink: "sink"})
		if err != nil {
			t.Fatal(err)
		}
		made := mail(one, two, "no topic's name", fresh, "", one)
		var refused *connector.Refused
		if err := w.Write(made); !errors.As(err, &refused) || len(refused.Rows) != 2 || refused.Rows[0].Row != 2 || refused.Rows[1].Row != 4 ||
			!strings.Contains(refused.Rows[1].Why.Error(), "the record is missing the To header") {
			t.Fatalf("%v", err)
		}
		made.Release()
		txn, err := w.Prepare(t.Context(), 1)
		if err := errors.Join(err, s.Publish(t.Context(), txn), s.Publish(t.Context(), txn), w.Close()); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]int{one: 2, two: 1, fresh: 1} {
			want *= i + 1
			var got []*kgo.Record
			for reader := tool(t, kgo.ConsumeTopics(name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted())); len(got) < want; {
				got = append(got, reader.PollFetches(t.Context()).Records()...)
			}
			if r := got[0]; len(got) != want || len(r.Headers) != 1 || r.Headers[0].Key != "more" || r.Key[0] != 'k' || r.Value[0] != 'v' || r.Timestamp.UnixMilli() != 1_700_000_000_000 {
				t.Errorf("%s has %d records, the first is %+v", name, len(got), r)
			}
		}
	}
}

// A topic's size limit may be lowered between writing a transaction and publishing it.
func TestATransactionFitsATopicWhoseLimitWasLowered(t *testing.T) {
	admin := kadm.NewClient(tool(t))
	name := topic(t, 1)
	s := sinkOf(t, SinkConfig{Topic: name})
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: name, Sink: "sink"})
	if err != nil {
		t.Fatal(err)
	}
	write(t, w, 0, 1000)
	b := batch.NewBuilder(rowSchema)
	b.Column(0).AppendInt64(1000)
	b.Column(1).AppendString(strings.Repeat("x", 3000))
	b.EndRow(0)
	made := b.Finish("in", 0)
	defer made.Release()
	if err := w.Write(made); err != nil {
		t.Fatal(err)
	}
	txn, err := w.Prepare(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	takeLess(t, admin, name, "2000")
	next := sinkOf(t, SinkConfig{Topic: name})
	if err := next.Publish(t.Context(), txn); !errors.Is(err, connector.ErrUnpublishable) || !strings.Contains(err.Error(), "limit is 2000") {
		t.Errorf("%v", err)
	}
	txn.Doubt = connector.AssumePublished
	if err := next.Publish(t.Context(), txn); err != nil {
		t.Error(err)
	}
	same(t, "visible", visible(t, name, 1), upTo(0, 1000, 1))
}

package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

func TestSourceConformance(t *testing.T) {
	c := tool(t)
	name := topic(t, 3)
	produce(t, c, name, 3, 0, 10_000)
	connectortest.LimitedSource(t, func(t *testing.T) connector.Source { return sourceOf(t, SourceConfig{Topic: name, Bounded: true}) })
}

func TestOnlyCommittedRecordsAreReadAndTheEndFollowsTheirMarkers(t *testing.T) {
	c := tool(t, kgo.TransactionalID("markers"))
	name := topic(t, 1)
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		if err := c.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produce(t, c, name, 1, i*10, 10)
		if err := c.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	awaitMarkers(t, name)
	got, last := read(t, sourceOf(t, SourceConfig{Topic: name, Bounded: true}), 0, nil, everything)
	same(t, "committed", got, append(upTo(0, 10, 1), upTo(20, 30, 1)...))
	if !last.Drained || last.Lag != 0 {
		t.Errorf("the last fetch is %+v", last)
	}
	got, _ = read(t, sourceOf(t, SourceConfig{Topic: name, Bounded: true, Uncommitted: true}), 0, nil, everything)
	same(t, "all", got, upTo(0, 40, 1))

	// Retention deletes all records. A reader that has read them all has lost nothing.
	if _, err := kadm.NewClient(c).DeleteRecords(t.Context(), kadm.Offsets{name: {0: {Topic: name, At: -1}}}); err != nil {
		t.Fatal(err)
	}
	if _, err := sourceOf(t, SourceConfig{Topic: name}).Open(t.Context(), connector.Split{ID: "0"}, last.After); err != nil {
		t.Error(err)
	}
}

func TestTheLagOfABoundedSourceExcludesLaterRecords(t *testing.T) {
	c := tool(t)
	name := topic(t, 1)
	produce(t, c, name, 1, 0, 10)
	s := sourceOf(t, SourceConfig{Topic: name, Bounded: true})
	if _, err := s.look(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.lookedAt = time.Now().Add(deadline) // keeps these end offsets
	produce(t, c, name, 1, 10, 5)
	got, last := read(t, s, 0, nil, everything)
	same(t, "rows", got, upTo(0, 10, 1))
	if !last.Drained || last.Lag != 0 {
		t.Errorf("the last fetch is %+v", last)
	}
}

func TestRecordsDeletedBeforeTheyAreReadAreDataLoss(t *testing.T) {
	c := tool(t)
	admin := kadm.NewClient(c)
	name := topic(t, 1)
	produce(t, c, name, 1, 0, 100)
	if _, err := admin.DeleteRecords(t.Context(), kadm.Offsets{name: {0: {Topic: name, At: 60}}}); err != nil {
		t.Fatal(err)
	}
	var lost *connector.DataLost
	at := connector.Position(`{"offset":50}`)
	if _, err := sourceOf(t, SourceConfig{Topic: name}).Open(t.Context(), connector.Split{ID: "0"}, at); !errors.As(err, &lost) || lost.From != 50 || lost.To != 59 {
		t.Errorf("%v", err)
	}
	skip := sourceOf(t, SourceConfig{Topic: name, OnDataLost: connector.SkipLoss})
	r, err := skip.Open(t.Context(), connector.Split{ID: "0"}, at)
	if err != nil {
		t.Fatal(err)
	}
	f, err := r.Next(t.Context())
	if err != nil || f.Skipped == nil || f.Skipped.To != 59 || f.Batch.Columns[0].IntAt(0) != 60 {
		t.Errorf("%+v, %v", f, err)
	}
	f.Batch.Release()
	if err := r.Close(); err != nil {
		t.Error(err)
	}

	// A position in a topic that was deleted and recreated with more records.
	at = connector.Position(`{"topic":"AAAAAAAAAAAAAAAAAAAAAQ==","offset":70}`)
	if _, err := sourceOf(t, SourceConfig{Topic: name}).Open(t.Context(), connector.Split{ID: "0"}, at); !errors.As(err, &lost) || !strings.Contains(lost.Reason, "deleted and recreated") {
		t.Errorf("%v", err)
	}
}

func TestReadingSurvivesABrokerRestart(t *testing.T) {
	c := tool(t)
	name := topic(t, 1)
	produce(t, c, name, 1, 0, 10)
	s := sourceOf(t, SourceConfig{Topic: name})
	r, err := s.Open(t.Context(), connector.Split{ID: "0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	rows := 0
	more := func(until int) {
		for rows < until {
			f, err := r.Next(ctx)
			if err != nil {
				t.Fatalf("after %d rows: %v", rows, err)
			}
			if f.Batch != nil {
				rows += f.Batch.Len()
				f.Batch.Release()
			}
		}
	}
	more(10)
	b := kafkatest.Shared(t)
	b.Kill()
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	produce(t, c, name, 1, 10, 10)
	if more(20); rows != 20 {
		t.Errorf("%d rows, want 20", rows)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}

func TestAPartitionThatIsAddedIsReadFromItsBeginning(t *testing.T) {
	c := tool(t)
	name := topic(t, 1)
	produce(t, c, name, 1, 0, 10)
	s := sourceOf(t, SourceConfig{Topic: name, Start: Start{Kind: Latest}, DiscoverEvery: time.Millisecond})
	if all, err := s.Splits(t.Context()); err != nil || len(all) != 1 {
		t.Fatal(all, err)
	}
	if _, err := kadm.NewClient(c).UpdatePartitions(t.Context(), 3, name); err != nil {
		t.Fatal(err)
	}
	all, err := s.Discover(t.Context())
	if err != nil || len(all) != 3 {
		t.Fatal(all, err)
	}
	produce(t, tool(t), name, 3, 0, 9)
	got, _ := read(t, s, 2, nil, 3)
	same(t, "rows of a new partition", got, []int64{2, 5, 8})

	// The same applies after a restart if the checkpoint does not contain the partition.
	again := sourceOf(t, SourceConfig{Topic: name, Start: Start{Kind: Latest}})
	if _, err := again.Splits(t.Context()); err != nil {
		t.Fatal(err)
	}
	again.Settle(t.Context(), map[string]connector.Position{"0": connector.Position(`{"offset":10}`)})
	got, _ = read(t, again, 1, nil, 3)
	same(t, "rows of a partition without a position", got, []int64{1, 4, 7})
}

func TestGroupsAndTimestampsSelectTheStartOffset(t *testing.T) {
	c, begin := tool(t), time.Now().Add(-time.Minute) // retention immediately deletes much older records
	name := topic(t, 1)
	for i := range 10 {
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: name, Timestamp: begin.Add(time.Duration(i) * time.Second), Value: fmt.Appendf(nil, `{"n":%d,"s":""}`, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if err := sourceOf(t, SourceConfig{Topic: name, Group: name}).Inform(t.Context(), map[string]connector.Position{"0": connector.Position(`{"offset":6}`)}); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"earliest": 0, "latest": 10, "group": 6, "specific-offsets": 7, begin.Add(3500 * time.Millisecond).Format(time.RFC3339Nano): 4, begin.Add(time.Hour).Format(time.RFC3339Nano): 10} {
		start, err := ParseStart(text, 0, "partition:0,offset:7")
		if err != nil {
			t.Fatal(err)
		}
		got, _ := read(t, sourceOf(t, SourceConfig{Topic: name, Group: name, Bounded: true, Start: start}), 0, nil, everything)
		same(t, text, got, upTo(want, 10, 1))
	}
}

func TestAMissingOffsetFallsBackToTheConfiguredStart(t *testing.T) {
	c := tool(t)
	name := topic(t, 2)
	produce(t, c, name, 2, 0, 20)
	if _, err := kadm.NewClient(c).DeleteRecords(t.Context(), kadm.Offsets{name: {0: {Topic: name, At: 4}}}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		partition int
		latest    bool
		want      []int64
	}{
		{0, false, upTo(8, 20, 2)}, {0, true, nil}, // its offset was deleted
		{1, false, upTo(1, 20, 2)}, {1, true, nil}, // no offset was specified
	} {
		s := sourceOf(t, SourceConfig{Topic: name, Group: "nobody-" + name, Bounded: true, Start: Start{Kind: AtOffsets, Offsets: map[int32]int64{0: 2}, Latest: c.latest}})
		got, _ := read(t, s, c.partition, nil, everything)
		same(t, fmt.Sprint(c.partition, c.latest), got, c.want)
	}
	beyond := sourceOf(t, SourceConfig{Topic: name, Start: Start{Kind: AtOffsets, Offsets: map[int32]int64{2: 2}}})
	all, err := beyond.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := beyond.Open(t.Context(), all[0], nil); !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("the offset of a partition that does not exist: %v", err)
	}
	for _, bad := range []string{"", "0", "0:x", "-1:3", "0:1;0:2"} {
		if _, err := ParseStart("offsets", 0, bad); err == nil || !strings.Contains(err.Error(), "expected PARTITION:OFFSET") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestSecuredBrokersRequireCredentialsAndPermissions(t *testing.T) {
	b, name := kafkatest.Shared(t), topic(t, 1)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(b.CA))
	for _, c := range []struct{ mechanism, user, password, want string }{
		{Plain, kafkatest.Admin, kafkatest.AdminPassword, ""},
		{Scram512, kafkatest.Admin, kafkatest.AdminPassword, ""},
		{Scram256, kafkatest.User, kafkatest.UserPassword, "is not authorized"},
		{Plain, kafkatest.Admin, "no-5ecret", "check the credentials"},
		{Scram512, "nobody", "no-5ecret", "check the credentials"},
	} {
		cfg := cluster(t)
		cfg.Brokers, cfg.TLS, cfg.Mechanism, cfg.Username, cfg.Password = []string{b.Secure}, &tls.Config{RootCAs: roots}, c.mechanism, c.user, c.password
		_, err := sourceOf(t, SourceConfig{Cluster: cfg, Topic: name}).Splits(t.Context())
		if text := fmt.Sprint(err); (err == nil) != (c.want == "") || !strings.Contains(text, c.want) && err != nil || strings.Contains(text, "5ecret") {
			t.Errorf("%s as %s: %v, want %q", c.mechanism, c.user, err, c.want)
		}
	}
	if _, err := sourceOf(t, SourceConfig{Topic: "nowhere"}).Splits(t.Context()); err == nil || !strings.Contains(err.Error(), `topic "nowhere" not found`) {
		t.Error(err)
	}
	near := fmt.Sprint("near-", time.Now().UnixNano())
	if err := b.Make(t.Context(), near, 1); err != nil {
		t.Fatal(err)
	}
	if _, err := sourceOf(t, SourceConfig{Topic: near + "s"}).Splits(t.Context()); err == nil || !strings.Contains(err.Error(), "did you mean \""+near+"\"?") {
		t.Error(err)
	}
}

// A topic with a key is a table: a record replaces the previous one, and a tombstone deletes the row.
func TestATopicIsReadAsATable(t *testing.T) {
	name, c := topic(t, 1), tool(t)
	var all []*kgo.Record
	for _, r := range [][2]string{{"a", `{"s":"a","n":1}`}, {"b", `{"s":"b","n":"x"}`}, {"a", ""}, {"c", `{"s":"c","n":3}`}} {
		rec := &kgo.Record{Topic: name, Key: []byte(r[0])}
		if r[1] != "" {
			rec.Value = []byte(r[1])
		}
		all = append(all, rec)
	}
	if err := c.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	s := sourceOf(t, SourceConfig{Topic: name, Start: Start{Kind: Earliest}, Bounded: true, Tombstones: true, NewDecoder: func() format.Decoder {
		values, err := json.NewDecoder(rowSchema, format.Options{})
		if err != nil {
			panic(err)
		}
		d, err := rowkey.NewDecoder(values, rowSchema, []string{"s"}, rowkey.Auto)
		if err != nil {
			panic(err)
		}
		return d
	}})
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	if _, err := s.Splits(ctx); err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(ctx, connector.Split{ID: "0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	got, rejected := "", 0
	for {
		f, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		rejected += len(f.Rejected)
		if f.Batch == nil {
			continue
		}
		for i := range f.Batch.Len() {
			got += fmt.Sprintf("%d%s%d ", f.Batch.Kind(i), f.Batch.Columns[1].BytesAt(i), f.Batch.Columns[0].IntAt(i))
		}
		f.Batch.Release()
	}
	if got != "2a1 3a0 2c3 " || rejected != 1 {
		t.Errorf("have %q and %d that cannot be read", got, rejected)
	}
}

func TestColumnsContainRecordMetadata(t *testing.T) {
	c := tool(t)
	name := topic(t, 2)
	at := time.UnixMilli(1_700_000_000_123)
	for i := range 2 {
		r := &kgo.Record{Topic: name, Partition: 1, Key: []byte("k"), Value: fmt.Appendf(nil, `{"n":%d}`, i), Timestamp: at, Headers: []kgo.RecordHeader{{Key: "from", Value: []byte("here")}}}
		if err := c.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	own, err := schema.Parse("n:int64")
	if err != nil {
		t.Fatal(err)
	}
	s := sourceOf(t, SourceConfig{
		Topic: name, Bounded: true, Schema: schema.MustParse("n:int64,k:utf8?,at:timestamp,of:utf8,part:int32,off:int64,h:map<utf8,binary>?"),
		Metadata: []recordmeta.Column{recordmeta.Key, recordmeta.Timestamp, recordmeta.Topic, recordmeta.Partition, recordmeta.Offset, recordmeta.Headers},
		NewDecoder: func() format.Decoder {
			d, err := json.NewDecoder(own, format.Options{})
			if err != nil {
				panic(err)
			}
			return d
		},
	})
	r, err := s.Open(t.Context(), connector.Split{ID: "1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := r.Next(t.Context())
	if err != nil || f.Batch == nil || f.Batch.Len() != 2 {
		t.Fatalf("%+v, %v", f, err)
	}
	defer f.Batch.Release()
	b := f.Batch.Columns
	got := fmt.Sprintln(b[0].IntAt(1), b[1].StringAt(1), b[2].IntAt(1), b[3].StringAt(1) == name, b[4].IntAt(1), b[5].IntAt(1), b[6].Children[0].Children[0].StringAt(1))
	if want := "1 k 1700000000123000 true 1 1 from\n"; got != want {
		t.Errorf("the second record is %s, want %s", got, want)
	}
}

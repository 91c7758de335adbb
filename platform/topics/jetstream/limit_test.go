package jetstream

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// rawRows returns a batch of raw records.
func rawRows(records ...Record) *batch.Batch {
	b := batch.NewBuilder(schema.Raw())
	for _, r := range records {
		appendNullable(b.Column(rawKey), r.Key)
		appendNullable(b.Column(rawValue), r.Value)
		b.Column(rawTime).AppendInt64(1)
		headers := b.Column(rawHeaders)
		headers.AppendMap()
		for name, value := range r.Headers {
			headers.AppendEntry()
			headers.MapKey().AppendString(name)
			headers.MapValue().AppendBytes(value)
		}
		b.EndRow(1)
	}
	return b.Finish("", 0)
}

func everything(t testing.TB, nc *nats.Conn, topic Topic) (found []Record) {
	t.Helper()
	err := Read(within(t), nc, topic, ReadOptions{Bound: connector.UntilEnd}, func(f Found) error {
		if f.Reason != "" {
			t.Errorf("message %d: %s", f.Sequence, f.Reason)
		}
		found = append(found, Record{Key: bytes.Clone(f.Key), Value: bytes.Clone(f.Value), Headers: maps.Clone(f.Headers)})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// smallStream creates a topic whose stream accepts messages of at most 64 KiB.
func smallStream(t testing.TB, nc *nats.Conn, topic Topic) Topic {
	t.Helper()
	topic = create(t, nc, topic)
	cfg := topic.config()
	cfg.MaxMsgSize = 64 << 10
	if _, err := natsJS(t, nc).UpdateStream(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	return topic
}

func TestOnlyAnOversizedRecordIsRejected(t *testing.T) {
	nc := serve(t)
	long := func(n int) []byte { return bytes.Repeat([]byte("x"), n) }
	for name, bad := range map[string]Record{
		"a long key":              {Key: long(70_000), Value: []byte("bad")},
		"a binary key":            {Key: bytes.Repeat([]byte{1}, 50_000), Value: []byte("bad")},
		"headers that are long":   {Value: []byte("bad"), Headers: map[string][]byte{"a": long(33_000), "b": long(33_000)}},
		"a value that is too big": {Key: []byte("k"), Value: long(66_000)},
	} {
		for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
			t.Run(name+" "+string(guarantee), func(t *testing.T) {
				topic := smallStream(t, nc, Topic{Name: strings.NewReplacer(" ", "_").Replace(name + string(guarantee)), Partitions: 1, Layout: Records})
				sink := sinkOf(t, nc, SinkConfig{Topic: topic, Raw: true, Schema: schema.Raw(), Guarantee: guarantee})
				w := writerOf(t, sink, 0)
				rows := rawRows(Record{Value: []byte("first")}, bad, Record{Value: []byte("last")})
				defer rows.Release()
				var refused *connector.Refused
				if err := w.Write(rows); !errors.As(err, &refused) || len(refused.Rows) != 1 || refused.Rows[0].Row != 1 || !errors.Is(err, connector.ErrPermanent) {
					t.Fatalf("%v, want a refusal of row 1 alone", err)
				}
				if guarantee == connector.AtLeastOnce {
					if err := w.Flush(t.Context()); err != nil {
						t.Fatal(err)
					}
				} else {
					publish(t, sink, prepare(t, w, 1))
				}
				if got := everything(t, nc, topic); len(got) != 2 || string(got[0].Value) != "first" || string(got[1].Value) != "last" {
					t.Errorf("%d records: %.200v", len(got), got)
				}
			})
		}
	}
}

// The largest record that passes the check is at the server's limit.
func TestTheLargestAcceptedRecordIsStored(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
	sink := sinkOf(t, nc, SinkConfig{Topic: topic, Raw: true, Schema: schema.Raw()})
	w := writerOf(t, sink, 0)
	for i, of := range []func(n int) Record{
		func(n int) Record { return Record{Key: bytes.Repeat([]byte("k"), n)} },
		func(n int) Record { return Record{Key: bytes.Repeat([]byte{0}, n)} },
		func(n int) Record { return Record{Headers: map[string][]byte{"a/b": bytes.Repeat([]byte("\n"), n)}} },
		func(n int) Record { return Record{Key: []byte("k"), Value: bytes.Repeat([]byte("v"), n)} },
	} {
		most := 0
		for step := 16 << 20; step > 0; step /= 2 {
			r := of(most + step)
			if checkRecord(record{key: r.Key, value: r.Value, headers: r.Headers}, nc.MaxPayload()) == nil {
				most += step
			}
		}
		for _, n := range []int{most, most + 1} {
			rows := rawRows(of(n))
			err := w.Write(rows)
			rows.Release()
			if (err == nil) != (n == most) {
				t.Errorf("record %d of %d bytes: %v", i, n, err)
			}
		}
		publish(t, sink, prepare(t, w, uint64(i+1)))
		if got := everything(t, nc, topic); len(got) != i+1 {
			t.Errorf("record %d of %d bytes: %d are there", i, most, len(got))
		}
	}
}

func TestARowTooLargeForAFrameDoesNotAffectOthers(t *testing.T) {
	nc := serve(t)
	rows := schema.MustParse("name:utf8,items:list<int64>")
	for _, encoded := range []bool{false, true} {
		topic := smallStream(t, nc, Topic{Name: fmt.Sprint("t", encoded), Partitions: 2})
		cfg := SinkConfig{Topic: topic, Schema: rows, Key: "name"}
		if encoded {
			cfg.NewEncoder = func() format.Encoder { return json.NewEncoder(rows) }
		}
		sink := sinkOf(t, nc, cfg)
		w := writerOf(t, sink, 0)
		var want []string
		var refused []int
		b := batch.NewBuilder(rows)
		for i := range 300 { // every 50th is too large, and many are nearly as large as a frame
			b.Column(0).AppendString(fmt.Sprint("n", i))
			b.Column(1).AppendList()
			items := i * 17 % 900
			if i%50 == 49 {
				items, refused = 70_000, append(refused, i)
			} else {
				want = append(want, fmt.Sprint("n", i))
			}
			for range items {
				b.Column(1).Child(0).AppendInt64(7)
			}
			b.EndRow(int64(i))
		}
		all := b.Finish("", 0)
		var got *connector.Refused
		err := w.Write(all)
		all.Release()
		if !errors.As(err, &got) {
			t.Fatalf("encoded %t: %v", encoded, err)
		}
		var left []int
		for _, r := range got.Rows {
			left = append(left, r.Row)
		}
		if slices.Sort(left); !slices.Equal(left, refused) {
			t.Errorf("encoded %t: rows %v are refused, want %v", encoded, left, refused)
		}
		publish(t, sink, prepare(t, w, 1))
		var names []string
		for _, r := range everything(t, nc, topic) {
			_, rest, _ := strings.Cut(string(r.Value), `"name":"`)
			name, _, _ := strings.Cut(rest, `"`)
			names = append(names, name)
		}
		slices.Sort(names)
		if slices.Sort(want); !slices.Equal(names, want) {
			t.Errorf("encoded %t: %d rows are there, want %d", encoded, len(names), len(want))
		}
	}
}

func TestHeadersWithAnyContentRoundTrip(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
	headers := map[string][]byte{
		"trace": []byte("é=1; 2"), "empty": {}, "blanks": []byte(" y "), "tab": []byte("\ty"), "lines": []byte("a\r\nb\n"), "bytes": {0xff, 0, 7},
		"two words": []byte("1"), "a/b": []byte("2"), "ключ": []byte("3"), "": []byte("4"), "P": []byte("5"), "Nats-Msg-Id": []byte("6"), "Weir-Key": []byte("7"), "a:b": []byte("8"),
	}
	sink := sinkOf(t, nc, SinkConfig{Topic: topic, Raw: true, Schema: schema.Raw()})
	w := writerOf(t, sink, 0)
	writeRows(t, w, rawRows(Record{Key: []byte("k"), Value: []byte("v"), Headers: headers}))
	publish(t, sink, prepare(t, w, 1))
	p, err := NewPublisher(t.Context(), nc, topic, PublisherOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if err := errors.Join(p.Publish(t.Context(), Record{Key: []byte("k"), Value: []byte("v"), Headers: headers}), p.Flush(t.Context())); err != nil {
		t.Fatal(err)
	}
	got := everything(t, nc, topic)
	if len(got) != 2 {
		t.Fatalf("%d records", len(got))
	}
	for i, r := range got {
		if string(r.Key) != "k" || !maps.EqualFunc(r.Headers, headers, bytes.Equal) {
			t.Errorf("record %d: key %q, headers %q\nwant %q", i, r.Key, r.Headers, headers)
		}
	}
	// A plain client finds each header that NATS can carry under its own name, and no other value under that name.
	m, err := natsJS(t, nc).Stream(t.Context(), topic.Stream)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := m.GetMsg(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	if h := stored.Header; h.Get("trace") != "é=1; 2" || h.Get("blanks") != "" || h.Get(headerKey) != "k" {
		t.Errorf("a plain client finds %q", h)
	}
}

// An older build stored such transactions, whose publication then failed permanently.
func TestATransactionWithARejectedMessageStopsTheJobUntilItIsSkipped(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
	sink := sinkOf(t, nc, SinkConfig{Topic: topic, Raw: true, Schema: schema.Raw()})
	w := writerOf(t, sink, 0)
	writeRows(t, w, rawRows(Record{Value: []byte("first")}, Record{Value: []byte("middle")}, Record{Value: []byte("last")}))
	txn := prepare(t, w, 1)
	for i, c := range [][]byte{
		appendRecordChunk(nil, 0, record{key: bytes.Repeat([]byte("k"), 70_000)}),
		appendRecordChunk(nil, 0, record{value: make([]byte, nc.MaxPayload())}),
		{9, 9, 9},
	} {
		stored := txn
		stored.Checkpoint += uint64(i)
		stored.Chunks = slices.Insert(slices.Clone(txn.Chunks), 1+i%2, c)
		if err := sink.Publish(t.Context(), stored); !errors.Is(err, connector.ErrUnpublishable) || !errors.Is(err, connector.ErrPermanent) {
			t.Fatalf("chunk %d: %v", i, err)
		}
		stored.Doubt = connector.AssumePublished
		for range 2 {
			publish(t, sinkOf(t, nc, SinkConfig{Topic: topic, Raw: true, Schema: schema.Raw()}), stored)
		}
		var values []string
		for _, r := range everything(t, nc, topic) {
			values = append(values, string(r.Value))
		}
		if want := strings.Repeat("first middle last ", i+1); strings.Join(values, " ")+" " != want {
			t.Errorf("chunk %d: %q are there, want %q", i, values, want)
		}
	}
	damaged := txn
	damaged.Checkpoint, damaged.Meta = 9, []byte("{")
	if err := sink.Publish(t.Context(), damaged); !errors.Is(err, connector.ErrUnpublishable) {
		t.Error(err)
	}
	damaged.Doubt = connector.AssumePublished
	publish(t, sink, damaged)
}

package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// samples are records of every kind. The last one has an earlier timestamp than the first.
var samples = []kgo.Record{
	{Key: []byte("k"), Value: []byte("v"), Timestamp: time.UnixMilli(1_700_000_000_000)},
	{Value: []byte{}, Timestamp: time.UnixMilli(1_700_000_000_999), Headers: []kgo.RecordHeader{{Key: "h"}, {Value: []byte("x")}}},
	{Key: []byte{}, Timestamp: time.UnixMilli(5)},
	{Key: make([]byte, 300), Value: make([]byte, 70_000), Timestamp: time.UnixMilli(1_700_000_000_000)},
}

func partOf(topic string, records []kgo.Record) part {
	var p part
	p.reset(topic, 3, nil)
	for i := range records {
		p.add(&records[i])
	}
	return p
}

// The third-party Kafka client can read the batches that this package writes.
func TestKafkaClientsCanReadABatch(t *testing.T) {
	p := partOf("", samples)
	p, err := openPart(p.seal())
	if err != nil {
		t.Fatal(err)
	}
	plain := func(b []byte) ([]byte, int16) { return b, 0 }
	batches := p.appendBatch(nil, 7, 8, 9, plain)
	got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &kmsg.FetchResponseTopicPartition{RecordBatches: batches}, kgo.DefaultDecompressor(), nil)
	if got.Err != nil || len(got.Records) != len(samples) || next != int64(len(samples)) {
		t.Fatalf("%d records, then offset %d: %v", len(got.Records), next, got.Err)
	}
	for i, r := range got.Records {
		alike(t, r, &samples[i])
		if r.ProducerID != 7 || r.ProducerEpoch != 8 || !r.Attrs.IsTransactional() {
			t.Errorf("record %d is %+v", i, r)
		}
	}
}

func alike(t testing.TB, r, want *kgo.Record) {
	t.Helper()
	if string(r.Key) != string(want.Key) || (r.Key == nil) != (want.Key == nil) || string(r.Value) != string(want.Value) || (r.Value == nil) != (want.Value == nil) ||
		!r.Timestamp.Equal(want.Timestamp) || !slices.EqualFunc(r.Headers, want.Headers, func(a, b kgo.RecordHeader) bool {
		return a.Key == b.Key && string(a.Value) == string(b.Value) && (a.Value == nil) == (b.Value == nil)
	}) {
		t.Errorf("a record is %+v, want %+v", r, want)
	}
}

// Parts are restored from checkpoints, so any contents must be either read or rejected.
func FuzzPart(f *testing.F) {
	for _, topic := range []string{"", "greets"} {
		p := partOf(topic, samples[:3])
		b := p.seal()
		f.Add(b)
		f.Add(b[:len(b)-1])
	}
	f.Add([]byte{partVersion, 0, 255, 255, 255})
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := openPart(data)
		if err != nil {
			return
		}
		n := int32(0)
		if err := p.records(func(kmsg.Record) { n++ }); err == nil && n != p.count {
			t.Errorf("%d records, want %d", n, p.count)
		}
	})
}

package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Any response is either rejected or decoded as the third-party Kafka client decodes it.
func FuzzPage(f *testing.F) {
	p := partOf("", samples[:3])
	p, err := openPart(p.seal())
	if err != nil {
		f.Fatal(err)
	}
	plain := func(b []byte) ([]byte, int16) { return b, 0 }
	one := p.appendBatch(nil, 7, 8, 9, plain)
	two := p.appendBatch(one, 7, 8, 12, plain)
	two[len(one)+7] = 3 // its first offset
	f.Add(one, int64(0))
	f.Add(two, int64(2))
	f.Add(two[:len(two)-1], int64(1))
	backward := slices.Clone(two)
	backward[3] = 1 // the first batch has higher offsets than the second
	f.Add(backward, int64(0))
	f.Fuzz(func(t *testing.T, data []byte, from int64) {
		want, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from}, &kmsg.FetchResponseTopicPartition{RecordBatches: data}, decompressor, nil)
		pg := page{from: from, at: from, rest: data}
		var e entry
		n := 0
		for {
			ok, err := pg.next(&e)
			if err != nil {
				return
			}
			if !ok {
				break
			}
			if n == len(want.Records) {
				t.Fatalf("more than %d records", n)
			}
			if r := want.Records[n]; r.Offset != e.offset || string(r.Key) != string(e.key) || string(r.Value) != string(e.value) || len(r.Headers) != int(e.count) {
				t.Fatalf("record %d is %+v, want %+v", n, e, r)
			}
			n++
		}
		if want.Err == nil && n != len(want.Records) {
			t.Errorf("%d records, want %d", n, len(want.Records))
		}
	})
}

// A broker can return a batch twice. The reader must get past it, but must not return records with damaged offsets.
func TestOnlyALowerOffsetInvalidatesThePrecedingBatch(t *testing.T) {
	p := partOf("", samples[:3])
	p, err := openPart(p.seal())
	if err != nil {
		t.Fatal(err)
	}
	one := p.appendBatch(nil, 7, 8, 9, func(b []byte) ([]byte, int16) { return b, 0 })
	damaged := slices.Concat(one, one)
	damaged[3] = 1 // the base offset of the first batch
	for want, data := range map[int][]byte{3: slices.Concat(one, one), 0: damaged} {
		pg, got := page{rest: data}, 0
		for ok, _ := pg.next(new(entry)); ok; ok, _ = pg.next(new(entry)) {
			got++
		}
		if got != want {
			t.Errorf("read %d records, want %d", got, want)
		}
	}
}

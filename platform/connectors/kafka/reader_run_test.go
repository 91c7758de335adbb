package kafka

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

func randomBatches(r *rand.Rand, records int) (batches []byte) {
	for offset := 0; offset < records; {
		var p part
		p.reset("", 0, nil)
		for range 1 + r.IntN(300) {
			record := kgo.Record{Key: make([]byte, r.IntN(100)), Value: fmt.Appendf(nil, `{"n":%d}`, r.Int32()), Timestamp: time.UnixMilli(r.Int64N(20_000) - 1)}
			switch r.IntN(1000) {
			case 0:
				record.Value = nil
			case 1:
				record.Value = record.Value[:r.IntN(5)]
			case 2:
				record.Headers = []kgo.RecordHeader{{Key: "traceparent", Value: fmt.Appendf(nil, "00-%032x-%016x-01", 1, 2)}}
			}
			p.add(&record)
		}
		at := len(batches)
		batches = p.appendBatch(batches, 1, 1, 0, func(b []byte) ([]byte, int16) { return b, 0 })
		binary.BigEndian.PutUint64(batches[at:], uint64(offset))
		offset += int(p.count) + r.IntN(3)
	}
	return batches
}

func TestRunsGiveTheSameFetchesAsSingleRecords(t *testing.T) {
	columns := schema.MustParse("n:int64")
	fetches := func(seed uint64, runs bool) (all []string) {
		r := rand.New(rand.NewPCG(seed, 0))
		decoder, _ := json.NewDecoder(columns, format.Options{})
		from := r.Int64N(100)
		in := &reader{
			Source: &Source{cfg: SourceConfig{Schema: columns}}, follows: r.IntN(2) == 0,
			last: []int64{-1, 100 + r.Int64N(5000)}[r.IntN(2)], page: page{rest: randomBatches(r, 5000), from: from, at: from},
		}
		in.rows = in.newRows(decoder)
		if runs {
			in.runs = format.NewRuns(decoder)
		}
		var limit fetchsize.Limit
		for !in.page.spent() && in.pos.Offset != in.last {
			var f connector.Fetch
			limit.Begin(r.IntN(200) * r.IntN(5))
			if err := in.decode(&f, &limit); err != nil {
				t.Fatal(err)
			}
			all = append(all, fmt.Sprint(in.pos, f.Bytes, f.Rejected, f.Traced, limit.Partial()))
			if b := f.Batch; b != nil {
				all = append(all, fmt.Sprint(b.Columns[0].Int64s(), b.Times, b.Origin))
				b.Release()
			}
		}
		return all
	}
	for seed := range uint64(50) {
		if !slices.Equal(fetches(seed, true), fetches(seed, false)) {
			t.Errorf("seed %d: the fetches differ", seed)
		}
	}
}

func TestVarintsAgreeWithTheStandardLibrary(t *testing.T) {
	for want := int64(-20_000); want < 20_000; want++ {
		if got, rest := number(append(binary.AppendVarint(nil, want), 1)); got != want || len(rest) != 1 {
			t.Fatalf("got %d with %d bytes left, want %d", got, len(rest), want)
		}
	}
}

package jetstream

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

func randomJSONFrame(t *testing.T, r *rand.Rand) []byte {
	a := newAccumulator(schema.Raw(), 0)
	for range 5000 {
		next := record{value: fmt.Appendf(nil, `{"n":%d}`, r.Int32()), timeMicros: r.Int64N(1000)}
		switch r.IntN(1000) {
		case 0:
			next.value = nil
		case 1:
			next.value = next.value[:r.IntN(5)]
		case 2:
			next.setHeader("traceparent", fmt.Appendf(nil, "00-%032x-%016x-01", 1, 2))
		}
		a.addRecord(&next)
	}
	data, err := new(frame.StoredEncoder).Append(nil, new(a.stored()), frame.CodecNone)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestRunsGiveTheSameFetchesAsSingleRecords(t *testing.T) {
	columns := schema.MustParse("n:int64")
	fetches := func(seed uint64, runs bool) (all []string) {
		r := rand.New(rand.NewPCG(seed, 0))
		decoder, _ := json.NewDecoder(columns, format.Options{})
		d := newDecoding(SourceConfig{Schema: columns, NewDecoder: func() format.Decoder { return decoder }}, 0, true)
		if !runs {
			d.runs = format.Runs{}
		}
		var limit fetchsize.Limit
		for d.open(&nats.Msg{Data: randomJSONFrame(t, r)}, delivery{stream: 7}, r.Int32N(100)); d.more(); {
			limit.Begin(r.IntN(200) * r.IntN(5))
			f := d.next(&limit)
			all = append(all, fmt.Sprint(f.Rejected, f.Traced))
			if b := f.Batch; b != nil {
				all = append(all, fmt.Sprint(b.Columns[0].Int64s(), b.Times, b.Origin))
				b.Release()
			}
		}
		return all
	}
	for seed := range uint64(30) {
		if got := fetches(seed, true); len(got) < 4 || !slices.Equal(got, fetches(seed, false)) {
			t.Errorf("seed %d: the fetches differ", seed)
		}
	}
}

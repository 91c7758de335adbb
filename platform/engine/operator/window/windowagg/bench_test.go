package windowagg

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// BenchmarkTumblingCount measures the operator alone, counting by unordered int64 keys. Add measures adding rows to the
// window, and fire measures closing it, per window of all keys.
func BenchmarkTumblingCount(b *testing.B) {
	const perBatch = 4096
	in := native.Input{Schema: schema.MustParse("k:int64,at:timestamp")}
	c := &Config{Window: "tumble", Size: second, Time: "at", Calls: []aggfunc.Call{{Fn: "COUNT", Type: sqltype.Of(sqltype.BigInt), As: "n"}}}
	for _, keys := range []int{1000, 100_000, 1_000_000} {
		o := operatortest.Open(b, spec(b, c, in, "k"), operatortest.DropRows)
		r := rand.New(rand.NewPCG(1, 2))
		order := r.Perm(max(keys, perBatch))
		window := int64(0)
		var batches []*batch.Batch
		fill := func() {
			for _, x := range batches {
				x.Release()
			}
			batches = batches[:0]
			for from := 0; from < len(order); from += perBatch {
				rows := batch.NewBuilder(in.Schema)
				for _, k := range order[from:min(from+perBatch, len(order))] {
					rows.Column(0).AppendInt64(int64(k % keys))
					rows.Column(1).AppendInt64(window * second)
					rows.EndRow(window * second)
				}
				batches = append(batches, rows.Finish("", 0))
			}
		}
		add := func(x *batch.Batch) int {
			n := x.Len()
			if err := o.Operator.Process(0, x.Retain()); err != nil {
				b.Fatal(err)
			}
			return n
		}
		fill()
		for _, x := range batches {
			add(x)
		}
		b.Run(fmt.Sprintf("add/keys=%d", keys), func(b *testing.B) {
			b.ReportAllocs()
			i, n := 0, 0
			for b.Loop() {
				n += add(batches[i%len(batches)])
				i++
			}
			b.ReportMetric(float64(n)/b.Elapsed().Seconds()/1e6, "Mrows/s")
		})
		b.Run(fmt.Sprintf("fire/keys=%d", keys), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				o.Watermark(0, element.Watermark{Time: (window+1)*second - 1})
				window++
				fill()
				for _, x := range batches {
					add(x)
				}
				b.StartTimer()
				o.Watermark(0, element.Watermark{Time: (window+1)*second - 1})
				window++
			}
			b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms/window")
		})
		for _, x := range batches {
			x.Release()
		}
		batches = nil
		o.Close()
	}
}

package json

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

// BenchmarkBids uses the records of the end-to-end benchmark, with all of their fields and with three.
func BenchmarkBids(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 1))
	lines := make([][]byte, 8192)
	for i := range lines {
		lines[i] = fmt.Appendf(nil, `{"auction":%d,"bidder":%d,"price":%d,"channel":"%s","url":"https://example.com/%x/item.htm?query=1","extra":"%060x","ts":%d}`,
			rng.IntN(5000), rng.IntN(1e5), rng.IntN(1e7), []string{"Google", "Facebook", "Baidu", "Apple"}[rng.IntN(4)], rng.Uint64()>>4, rng.Uint64(), int64(17e11)+int64(i))
	}
	for _, columns := range []string{"auction:int64,bidder:int64,price:int64,channel:utf8,url:utf8,extra:utf8,ts:int64", "auction:int64,price:int64,ts:int64"} {
		s := schema.MustParse(columns)
		d, err := NewDecoder(s, format.Options{})
		if err != nil {
			b.Fatal(err)
		}
		builder, rec := batch.NewBuilder(s), &format.Record{}
		decode := func() {
			builder.Reset()
			for _, rec.Value = range lines {
				if err := d.Decode(builder, rec); err != nil {
					b.Fatal(err)
				}
				builder.EndRow(batch.NoTime)
			}
		}
		b.Run(fmt.Sprint("decode-", len(s.Fields)), func(b *testing.B) { run(b, lines, decode) })
		b.Run(fmt.Sprint("decode-runs-", len(s.Fields)), func(b *testing.B) {
			decode()
			run(b, lines, func() {
				builder.Reset()
				for values := range slices.Chunk(lines, format.MaxRunRecords) {
					if n := d.DecodeRun(builder, values); n != len(values) {
						b.Fatalf("decoded %d of %d records", n, len(values))
					}
				}
			})
		})
		b.Run(fmt.Sprint("encode-", len(s.Fields)), func(b *testing.B) {
			decode()
			cols, e := builder.Rows.Columns(), NewEncoder(s)
			var out []byte
			run(b, lines, func() {
				for i := range lines {
					out = e.Append(out[:0], cols, i)
				}
			})
		})
	}
}

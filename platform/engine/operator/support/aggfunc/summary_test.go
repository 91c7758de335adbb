package aggfunc

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

func TestSummarizedDecimalsEqualSingleRows(t *testing.T) {
	r, f, summarized := rand.New(rand.NewPCG(1, 2)), sumDecimals{precise: true}, 0
	for range 3000 {
		b, shift, sign := frame.NewBuilder(schema.MustParse("d:decimal(38,2)")), r.IntN(12), -r.Int64N(2)
		var rows Rows
		s := summaries{rows: make([]int64, 2)}
		for i := range 1 + r.Int32N(40) {
			v, group := (r.Int64()|3<<61)>>shift^sign, r.Uint32N(9)/8
			b.Column(0).AppendDecimal(v>>63+r.Int64N(200)/199, uint64(v))
			rows.Rows, rows.Groups = append(rows.Rows, i), append(rows.Groups, group)
			s.rows[group]++
		}
		got, want := make([]byte, 2*f.width()), make([]byte, 2*f.width())
		rows.Columns, rows.Accs = b.Columns(), [][]byte{got, got[f.width():]}
		if s.addDecimals(f, 0, &rows) {
			summarized++
			rows.Accs = [][]byte{want, want[f.width():]}
			if err := f.add(&rows); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("got the accumulators %x, want %x", got, want)
		}
	}
	if summarized < 1000 {
		t.Errorf("only %d batches were summarized", summarized)
	}
}

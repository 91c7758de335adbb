package udf

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
)

// A guest with too little memory for a call processes it in parts. Records are rejected only if a single one does not fit.
func TestAGuestWithLittleMemoryGetsSmallerBatches(t *testing.T) {
	const rows, keys = 4000, 50
	whole := 0
	for pages := uint32(1); whole < 3; pages++ {
		if pages > 200 {
			t.Fatal("200 pages are not enough")
		}
		r, err := tryOpen(t, plan{module: cModule, function: "count_sum", pages: pages})
		if err != nil {
			if !strings.Contains(err.Error(), "memory") {
				t.Errorf("open with %d pages: %v", pages, err)
			}
			continue
		}
		var in []operatortest.Row
		for i := range rows {
			in = append(in, operatortest.Of(int64(i), int64(i%keys), int64(1), strings.Repeat("x", 200)))
		}
		r.send(0, in...)
		counted := map[int64]int64{}
		for _, row := range r.rows[0] {
			counted[row.Values[0].(int64)]++
			if n := row.Values[1].(int64); n != counted[row.Values[0].(int64)] {
				t.Fatalf("%d pages: key %d counts %d after %d", pages, row.Values[0], n, counted[row.Values[0].(int64)]-1)
			}
		}
		if len(r.rows[0])+len(r.letters()) != rows {
			t.Fatalf("%d pages: %d rows and %d dead letters of %d", pages, len(r.rows[0]), len(r.letters()), rows)
		}
		for _, l := range r.letters() {
			if !strings.Contains(l.String(), "memory") {
				t.Fatalf("%d pages: a dead letter says %s", pages, l)
			}
		}
		if len(r.letters()) == 0 {
			whole++
		}
		r.close()
	}
}

package aggfunc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestListsWithRetractionsMatchAModel(t *testing.T) {
	in := schema.MustParse("v:utf8")
	text := sqltype.Type{Kind: sqltype.Varchar, Precision: sqltype.Unbounded, Nullable: true}
	set, err := New([]Call{{Fn: "LISTAGG", Column: "v", Separator: ",", Type: text, As: "all"}, {Fn: "LAST_VALUE", Column: "v", Type: text, As: "last"}}, in, true)
	if err != nil {
		t.Fatal(err)
	}
	r, held, acc := rand.New(rand.NewPCG(1, 2)), &MemoryMaps{}, make([]byte, set.Width())
	values, out := frame.NewBuilder(in), batch.NewBuilder(schema.Must(schema.New(set.Results...)))
	var model []string
	for step := range 3000 {
		if step == 200 { // as if an earlier release had written the state so far
			for _, key := range held.groups[0].Keys() {
				if key[0] == ofIndex {
					held.Delete(0, []byte(key))
				}
			}
		}
		value, sign := fmt.Sprint(r.IntN(80)), int8(1)
		if step > 100 && r.IntN(5) < 3 {
			sign = -1
		}
		if sign > 0 {
			model = append(model, value)
		} else if at := slices.Index(model, value); at >= 0 {
			model = slices.Delete(model, at, at+1)
		}
		values.Reset()
		values.Column(0).AppendString(value)
		out.Reset()
		if err := set.Add(&Rows{Columns: values.Columns(), Rows: []int32{0}, Groups: []uint32{0}, Signs: []int8{sign}, Accs: [][]byte{acc}, GroupMaps: held}); err != nil {
			t.Fatal(err)
		}
		if err := set.Write(acc, held, 0, out, 0); err != nil {
			t.Fatal(err)
		}
		got, want := out.Rows.Columns(), strings.Join(model, ",")
		if got[0].StringAt(0) != want || got[1].StringAt(0) != want[strings.LastIndex(want, ",")+1:] {
			t.Fatalf("step %d: got %q and last value %q, want %q", step, got[0].StringAt(0), got[1].StringAt(0), want)
		}
	}
}

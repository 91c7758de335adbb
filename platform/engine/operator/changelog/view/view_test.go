package view

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

func specOf(columns string, key ...string) operatortest.Spec {
	return operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return unreadView{New()} }, Config: `{"name":"v","columns":[]}`,
		Inputs: []native.Input{{Name: "q", Schema: schema.MustParse(columns), Changelog: true}}, Key: key, DeadLetters: true,
	}
}

// contents returns the rows that a reader finds in segments (oldest first), as sorted strings.
func contents(t *testing.T, s operatortest.Spec, r *operatortest.Run, wanted string, segments [][]state.Entry) []string {
	t.Helper()
	c := r.Plan.Config.(Config)
	var out []string
	reader, err := NewReader(&c, s.Inputs[0].Schema, r.Plan.Key[0], schema.MustParse(wanted), 0, func(b *batch.Batch) error {
		defer b.Release()
		for _, row := range operatortest.RowsOf(b) {
			out = append(out, fmt.Sprint(row.Values...))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	type place struct{ state, key, sub string }
	newest := map[place]state.Entry{}
	for _, segment := range segments {
		for _, e := range segment {
			newest[place{e.State, string(e.Key), string(e.Sub)}] = e
		}
	}
	for _, e := range newest {
		if e.Tombstone {
			continue
		}
		if err := reader.Add(&e); err != nil {
			t.Fatal(err)
		}
	}
	if err := reader.Flush(); err != nil {
		t.Fatal(err)
	}
	slices.Sort(out)
	return out
}

// A keyed view holds the latest row of each key, and an unkeyed view holds every copy of a row that was not retracted, for
// any batching and any checkpoints.
func TestAViewContainsTheRowsThatWereNotRetracted(t *testing.T) {
	for _, c := range []struct {
		columns, wanted string
		key             []string
	}{
		{"city:utf8,n:int64?", "n:int64?,city:utf8", []string{"city"}},
		{"n:int64?,city:utf8", "city:utf8,n:int64?", nil},
	} {
		for seed := range uint64(8) {
			random := rand.New(rand.NewPCG(seed, 1))
			spec := specOf(c.columns, c.key...)
			run := operatortest.Open(t, spec, operatortest.KeepRows)
			var segments [][]state.Entry
			held := map[string]operatortest.Row{} // by key, or one for each copy
			copies := 0
			value := func() operatortest.Row {
				city, n := fmt.Sprint("c", random.IntN(9)), int64(random.IntN(3))
				if c.key == nil {
					return operatortest.Of(0, n, city)
				}
				return operatortest.Of(0, city, n)
			}
			for range 60 {
				var rows []operatortest.Row
				for range 1 + random.IntN(7) {
					row := value()
					name := fmt.Sprint(row.Values[0])
					if c.key == nil {
						name = fmt.Sprint("copy", copies)
						copies++
						if random.IntN(2) == 0 && len(held) > 0 {
							names := slices.Sorted(maps.Keys(held))
							gone := names[random.IntN(len(names))]
							rows = append(rows, held[gone].As(batch.Delete))
							delete(held, gone)
							continue
						}
					} else if old, ok := held[name]; ok {
						rows = append(rows, old.As(batch.UpdateBefore))
						if delete(held, name); random.IntN(3) == 0 {
							continue
						}
					}
					held[name] = row
					rows = append(rows, row.As(batch.Insert))
				}
				run.Process(0, rows...)
				if random.IntN(5) == 0 {
					segments = append(segments, run.Barrier())
				}
			}
			segments = append(segments, run.Barrier())
			var want []string
			for _, row := range held {
				values := slices.Clone(row.Values)
				slices.Reverse(values)
				want = append(want, fmt.Sprint(values...))
			}
			slices.Sort(want)
			if got := contents(t, spec, run, c.wanted, segments); !slices.Equal(got, want) {
				t.Fatalf("%s by %v, seed %d:\ngot  %v\nwant %v", c.columns, c.key, seed, got, want)
			}
			run.Close()
		}
	}
}

// Changes to one row can arrive from several tasks, in any order.
func TestARetractionCanPrecedeItsRow(t *testing.T) {
	spec := specOf("city:utf8")
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	defer run.Close()
	oslo := operatortest.Of(0, "Oslo")
	run.Process(0, oslo.As(batch.Delete))
	if got := contents(t, spec, run, "city:utf8", [][]state.Entry{run.Barrier()}); len(got) != 0 {
		t.Errorf("it has %v", got)
	}
	run.Process(0, oslo.As(batch.Insert), oslo.As(batch.Insert))
	if got := contents(t, spec, run, "city:utf8", [][]state.Entry{run.Barrier()}); len(got) != 1 {
		t.Errorf("it has %v", got)
	}
}

// Lists cannot be keys, so rows that differ only in a list are stored under the same key.
func TestRowsCanDifferOnlyInNonKeyColumns(t *testing.T) {
	spec := specOf("city:utf8,tags:list<utf8>")
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	defer run.Close()
	b := batch.NewBuilder(spec.Inputs[0].Schema)
	for _, tag := range []string{"a", "b", "b"} {
		b.Column(0).AppendString("Oslo")
		b.Column(1).AppendList()
		b.Column(1).Child(0).AppendString(tag)
		b.EndRow(0)
	}
	if err := run.Operator.Process(0, b.Finish("", 0)); err != nil {
		t.Fatal(err)
	}
	c := run.Plan.Config.(Config)
	tags := ""
	r, err := NewReader(&c, spec.Inputs[0].Schema, run.Plan.Key[0], spec.Inputs[0].Schema, 0, func(out *batch.Batch) error {
		defer out.Release()
		for i := range out.Len() {
			from, to := out.Columns[1].Span(i)
			for ; from < to; from++ {
				tags += out.Columns[1].Children[0].StringAt(from)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range run.Barrier() {
		if err := r.Add(&e); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Flush(); err != nil {
		t.Fatal(err)
	}
	if tags != "abb" {
		t.Errorf("the tags are %s", tags)
	}
}

func FuzzBag(f *testing.F) {
	f.Add([]byte{2, 1, 'a', 1, 0}, []byte("a"))
	f.Fuzz(func(t *testing.T, bag, row []byte) {
		out, err := appendBag(nil, bag, row, 1)
		if err != nil {
			return
		}
		back, err := appendBag(nil, out, row, -1)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := appendBag(nil, back, row, 1); err != nil {
			t.Fatal(err)
		}
	})
}

func TestNotNullColumnsCanBeReadAsNullable(t *testing.T) {
	spec := specOf("city:utf8,tags:list<utf8>")
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	defer run.Close()
	b := batch.NewBuilder(spec.Inputs[0].Schema)
	b.Column(0).AppendString("Oslo")
	b.Column(1).AppendList()
	b.EndRow(0)
	if err := run.Operator.Process(0, b.Finish("", 0)); err != nil {
		t.Fatal(err)
	}
	if got := contents(t, spec, run, "city:utf8?", [][]state.Entry{run.Barrier()}); !slices.Equal(got, []string{"Oslo"}) {
		t.Errorf("got %v", got)
	}
	stored := schema.MustParse("k:utf8?,a:list<utf8>,b:list<utf8?>")
	for wanted, valid := range map[string]bool{"a:list<utf8?>?": true, "b:list<utf8>": false, "k:utf8": false, "k:int64?": false} {
		if _, err := NewReader(&Config{}, stored, []string{"k"}, schema.MustParse(wanted), 0, nil); (err == nil) != valid {
			t.Errorf("%s: got %v", wanted, err)
		}
	}
}

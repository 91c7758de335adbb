package hashkey

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

func TestKeysWithEqualHashesGetDifferentNumbers(t *testing.T) {
	s := schema.MustParse("k:utf8")
	values := frame.NewBuilder(s)
	for _, v := range []string{"a", "b", "a", "c", "b", "d"} {
		values.Column(0).AppendString(v)
	}
	table := NewTable(s, []string{"k"})
	lookup := func(rows []int32, insert bool) []int32 {
		table.key.Load(values.Columns())
		table.numbers = make([]int32, len(rows))
		return table.lookup(slices.Repeat([]uint64{7}, len(rows)), rows, insert)
	}
	if got, want := lookup([]int32{0, 1, 2, 3, 4}, true), []int32{0, 1, 0, 2, 1}; !slices.Equal(got, want) {
		t.Errorf("insert: got %v, want %v", got, want)
	}
	if got, want := lookup([]int32{5, 3, 0}, false), []int32{Absent, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("lookup: got %v, want %v", got, want)
	}
}

func TestNullDiffersFromTheIntegerWithItsHash(t *testing.T) {
	s := schema.MustParse("k:int64?")
	null, number := frame.NewBuilder(s), frame.NewBuilder(s)
	null.Column(0).AppendNull()
	number.Column(0).AppendInt64(nullWord)
	for _, order := range [][]*frame.Builder{{null, number}, {number, null}} {
		table := NewTable(s, []string{"k"})
		for i := range int32(4) {
			if got := table.Lookup(order[i%2].Columns(), []int32{0}, true)[0]; got != i%2 {
				t.Errorf("lookup %d: got key number %d, want %d", i, got, i%2)
			}
		}
	}
}

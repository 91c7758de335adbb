package frame

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

func TestMergedMapsEqualGoMaps(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	b := NewBuilder(schema.MustParse("m:map<utf8,list<int64>>"))
	var want []map[string]int64
	for size := range 300 {
		c, model := b.Column(0), map[string]int64{}
		c.AppendMap()
		for i := range int64(size) {
			key := strings.Repeat("k", random.IntN(2*size))
			model[key] = i
			c.AppendEntry()
			c.MapKey().AppendString(key)
			c.MapValue().AppendList()
			c.MapValue().Child(0).AppendInt64(i)
		}
		c.MergeDuplicateKeys()
		want = append(want, model)
	}
	column := &b.Columns()[0]
	keys, lists := &column.Children[0].Children[0], &column.Children[0].Children[1]
	for row, model := range want {
		got := map[string]int64{}
		from, to := column.Span(row)
		for i := from; i < to; i++ {
			element, _ := lists.Span(i)
			got[string(keys.BytesAt(i))] = lists.Children[0].IntAt(element)
		}
		if to-from != len(model) || !maps.Equal(got, model) {
			t.Fatalf("map %d has the %d entries %v, want %v", row, to-from, got, model)
		}
	}
}

package hashkey_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
)

func TestGroupsAreThoseOfTheEncodedKeys(t *testing.T) {
	s := schema.MustParse("a:int64,b:int64?,c:utf8,d:utf8?,e:float64,f:bool,g:decimal(38,2),h:int16,i:datetime")
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	var g hashkey.Grouper
	var sequence hashkey.Sequence
	grouped := 0
	for range 1000 {
		rows := make([]operatortest.Row, 1+r.IntN(80))
		for _, f := range s.Fields {
			value, odds := operatortest.EdgeValue(r, f.Type, 5), []int{1, 50, 1000}[r.IntN(3)]
			for i := range rows {
				if r.IntN(odds) == 0 {
					value = operatortest.EdgeValue(r, f.Type, 5)
				}
				rows[i].Values = append(rows[i].Values, value)
			}
		}
		b := operatortest.Batch(r, s, rows)
		var keys []frame.Column
		for _, at := range r.Perm(len(s.Fields))[:r.IntN(4)] {
			keys = append(keys, b.Columns[at])
		}
		if listed := sequence.Of(b); g.Group(keys, listed) {
			grouped++
			checkGroups(t, &g, keys, listed)
		}
		b.Release()
	}
	if grouped < 900 {
		t.Errorf("only %d batches were grouped", grouped)
	}
}

func checkGroups(t *testing.T, g *hashkey.Grouper, keys []frame.Column, rows []int32) {
	t.Helper()
	var first, firstRows []int32
	var numbers []uint32
	known := map[string]uint32{}
	for i, row := range rows {
		encoded := string(key.AppendRow(nil, keys, int(row)))
		if _, ok := known[encoded]; !ok {
			known[encoded], first, firstRows = uint32(len(first)), append(first, int32(i)), append(firstRows, row)
		}
		numbers = append(numbers, known[encoded])
	}
	if !slices.Equal(g.Numbers, numbers) || !slices.Equal(g.First, first) || !slices.Equal(g.FirstRows, firstRows) {
		t.Fatalf("got %v, %v and %v, want %v, %v and %v", g.Numbers, g.First, g.FirstRows, numbers, first, firstRows)
	}
}

func TestGroupingDetectsAHashCollision(t *testing.T) {
	long := schema.Of(schema.Int64)
	keys := []frame.Column{frame.Fixed(&long, []uint64{1, 2}, nil), frame.Fixed(&long, []uint64{hashkey.Mix(2), hashkey.Mix(1)}, nil)}
	if new(hashkey.Grouper).Group(keys, []int32{0, 1}) {
		t.Error("different keys were grouped")
	}
}

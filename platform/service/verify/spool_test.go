package verify

import (
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/spool"
)

// The changes exceed the memory limit, and half of them have one key.
func TestASpoolFoldsChangesWithinItsMemoryLimit(t *testing.T) {
	columns, random := schema.MustParse("k:int64,v:utf8"), rand.New(rand.NewPCG(testseed.Next(t), 0))
	account := memory.NewRoot(0).Child(memory.Query, "test", 4<<20)
	s := newSpool(&operator.Context{Memory: account, SpillDir: t.TempDir()}, columns, []string{"k"}, false)
	want, rows := map[[2]string]int64{}, batch.NewBuilder(columns)
	for range 60 {
		for range 1000 {
			k, v, sign := random.IntN(2)*random.IntN(10_000), strings.Repeat("x", 200+random.IntN(3)), random.IntN(2)
			rows.Column(0).AppendInt64(int64(k))
			rows.Column(1).AppendBytes([]byte(v))
			rows.EndChange(batch.NoTime, []batch.Kind{batch.Delete, batch.Insert}[sign])
			want[[2]string{strconv.Itoa(k), strconv.Quote(v)}] += int64(2*sign - 1)
		}
		if err := s.add(rows.Finish("", 0), expected, 0); err != nil {
			t.Fatal(err)
		}
	}
	maps.DeleteFunc(want, func(_ [2]string, count int64) bool { return count == 0 })
	got := map[[2]string]int64{}
	err := s.Each(func(g *spool.Group) error {
		for row, count := range g.Rows[expected].All {
			values, err := s.rows.values(row)
			if err != nil {
				return err
			}
			got[[2]string(values)] = count
		}
		return nil
	})
	if err != nil || !maps.Equal(got, want) {
		t.Fatalf("got %d rows, want %d: %v", len(got), len(want), err)
	}
}

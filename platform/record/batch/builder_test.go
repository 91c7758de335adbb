package batch

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

var people = schema.MustParse("name:utf8,age:int32?")

func TestABuilderMakesABatchAndStartsOver(t *testing.T) {
	before := Live()
	b := NewBuilder(people)
	add := func(name string, age int32, time int64) {
		b.Column(0).AppendString(name)
		b.Column(1).AppendInt32(age)
		b.EndRead(time, uint64(time), 7)
	}
	add("ann", 30, 1)
	b.Column(0).AppendString("half a row")
	b.Cancel()
	b.Column(0).AppendString("bob")
	b.Column(1).AppendNull()
	b.EndRead(2, 9, 8)
	first := b.Finish("people", 3)
	add("cid", 5, 3)
	second := b.Finish("people", 4)

	if first.Len() != 2 || second.Len() != 1 {
		t.Fatalf("lengths %d and %d", first.Len(), second.Len())
	}
	if got := first.Columns[0].StringAt(1); got != "bob" || !first.Columns[1].Null(1) || first.Columns[1].Int32s()[0] != 30 {
		t.Fatalf("second row is %q", got)
	}
	if first.Time(0) != 1 || first.Origin.Partition != 3 || first.Origin.Sequences[1] != 9 || first.Origin.Rows[1] != 8 {
		t.Fatalf("origin %+v", first.Origin)
	}
	if second.Columns[0].StringAt(0) != "cid" || second.Origin.Partition != 4 {
		t.Fatal("the second batch is wrong")
	}
	v := first.View()
	v.Select(1)[0] = 1
	own := v.Clone()
	v.Release()
	if own.Len() != 1 || own.Columns[0].StringAt(0) != "bob" || own.Time(0) != 2 || own.Origin.Sequences[0] != 9 {
		t.Fatal("the clone is wrong")
	}
	own.Release()
	second.Release()
	if Live() != before {
		t.Fatalf("%d batches or buffers are still alive", Live()-before)
	}
}

func TestBuildingAllocatesNothingInTheSteadyState(t *testing.T) {
	b := NewBuilder(people)
	build := func() {
		for i := range 1000 {
			b.Column(0).AppendString("somebody")
			b.Column(1).AppendInt32(int32(i))
			b.EndRow(int64(i))
		}
		b.Finish("", 0).Release()
	}
	build()
	if n := testing.AllocsPerRun(50, build); n > 1 { // a pool may be emptied by a collection
		t.Fatalf("%v allocations for 1000 rows", n)
	}
}

func TestEndReadsAgreesWithEndRead(t *testing.T) {
	r, s := rand.New(rand.NewPCG(1, 2)), schema.MustParse("n:int8")
	bulk, plain := NewBuilder(s), NewBuilder(s)
	for round := range 300 {
		for range 1 + r.IntN(3) {
			first, n, time, row := r.Uint64N(1000), 1+r.IntN(3000), NoTime, int32(0)
			if r.IntN(3) == 0 {
				n, time, row = 1, r.Int64(), r.Int32()
				bulk.EndRead(time, first, row)
			} else {
				bulk.EndReads(first, n, nil)
			}
			for i := range uint64(n) {
				bulk.Column(0).AppendInt8(0)
				plain.Column(0).AppendInt8(0)
				plain.EndRead(time, first+i, row)
			}
		}
		got, want := bulk.Finish("t", 1), plain.Finish("t", 1)
		same := reflect.DeepEqual(got.Origin, want.Origin)
		for i := range want.Len() {
			same = same && got.Time(i) == want.Time(i)
		}
		got.Release()
		if want.Release(); !same {
			t.Fatalf("round %d: the times or the origins differ", round)
		}
	}
}

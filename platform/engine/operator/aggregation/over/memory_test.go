package over

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/auto"
	"github.com/weirstream/weir/platform/store/state/disk"
)

// numberAtEnd numbers the rows of each key when the input ends.
var numberAtEnd = Config{
	Rows: true, Preceding: -1, Order: []ordering.By{{Column: "at"}}, Places: []Call{{Fn: RowNumber, Type: sqltype.Of(sqltype.BigInt).Null(), As: "number"}},
}

func TestTheEndOfInputReleasesAllKeysOnDisk(t *testing.T) {
	const keys, batchRows = 10_000, 500
	store, err := disk.OpenStore(disk.StoreOptions{Dir: t.TempDir(), MemoryBytes: disk.MinMemoryBytes})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := spec(t, numberAtEnd)
	s.NewState = func(o state.Options) (state.Backend, error) {
		o.Memory = memory.NewRoot(4 << 20)
		return auto.Open(o, auto.Options{OnDisk: true, Store: func() (*disk.Store, error) { return store, nil }})
	}
	r := operatortest.Open(t, s, operatortest.KeepRows)
	defer r.Close()
	var rows, want []operatortest.Row
	for i := range int64(2 * keys) {
		rows = append(rows, operatortest.Of(batch.NoTime, i%keys, i, i))
		want = append(want, operatortest.Of(batch.NoTime, i%keys, i, i, 1+i/keys))
		if len(rows) == batchRows {
			r.Process(0, rows...)
			r.Advance(1)
			rows = nil
		}
	}
	if err := r.Operator.EndOfInput(0); err != nil {
		t.Fatal(err)
	}
	operatortest.SameTexts(t, "results", operatortest.Materialise(t, r.Rows), operatortest.Materialise(t, want))
}

func TestTheRowsOfAKeyCountAgainstTheMemoryLimit(t *testing.T) {
	s := spec(t, numberAtEnd)
	s.Memory = memory.NewRoot(1 << 20)
	r := operatortest.Open(t, s, operatortest.DropRows)
	defer r.Close()
	var rows []operatortest.Row
	for i := range int64(10_000) {
		rows = append(rows, row(i, i))
	}
	r.Process(0, rows...)
	defer func() {
		var limit *memory.LimitError
		if failure, _ := recover().(state.Failure); !errors.As(failure.Err, &limit) || s.Memory.Used() != 0 {
			t.Errorf("got %v with %d bytes still reserved, want a memory limit error", failure.Err, s.Memory.Used())
		}
	}()
	t.Error("the input ended with", r.Operator.EndOfInput(0))
}

package rank

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/disk"
)

func TestTheEndOfInputEmitsGroupsThatAreOnDisk(t *testing.T) {
	const groups = 2000
	store, err := disk.OpenStore(disk.StoreOptions{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: `{"last":1,"at_end":true}`,
		Inputs: []native.Input{{Schema: schema.MustParse("id:int64")}}, Key: []string{"id"},
	}
	var rows []operatortest.Row
	for id := range int64(groups) {
		rows = append(rows, operatortest.Of(batch.NoTime, id))
	}
	first := operatortest.Open(t, s, operatortest.KeepRows)
	defer first.Close()
	first.Process(0, rows...)

	s.NewState = func(o state.Options) (state.Backend, error) { return store.Open(o) }
	restored := operatortest.Open(t, s, operatortest.KeepRows, first.Barrier())
	defer restored.Close()
	if err := restored.Operator.EndOfInput(0); err != nil {
		t.Fatal(err)
	}
	if got, want := operatortest.Materialise(t, restored.Rows), operatortest.Materialise(t, rows); !slices.Equal(got, want) {
		t.Errorf("got %d rows, want one for each of %d groups", len(got), groups)
	}
}

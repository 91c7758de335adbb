package view

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

func TestRetractionOfAnExpiredRowDoesNotHideTheNextOne(t *testing.T) {
	s := specOf("n:int64")
	s.Config = `{"name":"v","columns":[],"ttl_ms":1000}`
	r := operatortest.Open(t, s, operatortest.KeepRows)
	defer r.Close()
	row := operatortest.Of(batch.NoTime, int64(7))
	r.Process(0, row)
	r.Advance(2_000_000)
	r.Process(0, row.As(batch.Delete), row)
	if got := contents(t, s, r, "n:int64", [][]state.Entry{r.Barrier()}); !slices.Equal(got, []string{"7"}) {
		t.Errorf("the view contains %v, want one row", got)
	}
}

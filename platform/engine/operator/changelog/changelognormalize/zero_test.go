package changelognormalize

import (
	"math"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestARetractionKeepsTheSignOfZero(t *testing.T) {
	spec := spec
	spec.Key, spec.Inputs = []string{"k"}, []native.Input{{Schema: schema.MustParse("k:utf8,v:float64?"), Changelog: true}}
	o := operatortest.Open(t, spec, operatortest.KeepRows)
	defer o.Close()
	row := operatortest.Of(1, "a", math.Copysign(0, -1))
	o.Process(0, row)
	o.Process(0, operatortest.Of(1, "a", nil).As(batch.Delete))
	operatortest.Equal(t, "insert and delete", o.Rows, []operatortest.Row{row, row.As(batch.Delete)})
}

package fileaggregate

import (
	"math"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestARetractionRepeatsTheKeyOfItsInsertIfTheZerosHaveDifferentSigns(t *testing.T) {
	in := native.Input{Schema: schema.MustParse("k:float64")}
	o := operatortest.Open(t, spec(in, `,"emit":"changelog"`, `{"fn":"count","as":"n"}`), operatortest.KeepRows)
	defer o.Close()
	of := operatortest.Of
	o.Process(0, of(1, math.Copysign(0, -1)))
	o.Process(0, of(2, 0.0), of(3, 1.5))
	operatortest.Equal(t, "changes", o.Rows, []row{
		of(1, 0.0, int64(1)), of(2, 0.0, int64(1)).As(batch.UpdateBefore), of(2, 0.0, int64(2)).As(batch.UpdateAfter), of(3, 1.5, int64(1)),
	})
}

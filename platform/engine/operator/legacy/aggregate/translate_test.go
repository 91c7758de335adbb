package aggregate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

func translated(s operatortest.Spec) operatortest.Spec {
	return s.Translated(groupagg.Plan, func() operator.Operator { return groupagg.New() })
}

func TestTheSQLOperatorHasTheSameOutput(t *testing.T) {
	numbers := []string{"int8", "int32", "int64", "float32", "float64", "decimal(9,2)", "decimal(38,0)", "decimal(38,10)"}
	others := []string{"utf8", "binary", "date32", "timestamp"}
	seed := testseed.Next(t)
	for i := range uint64(testseed.Size(150, 400)) {
		r := rand.New(rand.NewPCG(seed, i))
		pick := func(from ...string) string { return from[r.IntN(len(from))] }
		fields, aggregates := "k:"+pick("int8", "utf8?", "bool"), []string{`{"fn":"count","as":"n"}`}[:r.IntN(2)]
		for c := range 1 + r.IntN(3) {
			fn, types := pick(Count, Sum, Sum, Avg, Min, Max), numbers
			if fn != Sum && fn != Avg {
				types = slices.Concat(numbers, others)
			}
			fields += fmt.Sprintf(",c%d:%s%s", c, pick(types...), pick("", "?"))
			aggregates = append(aggregates, fmt.Sprintf(`{"fn":%q,"column":"c%d","as":"a%[2]d"}`, fn, c))
		}
		per := pick("row", "row", "batch")
		in := native.Input{Schema: schema.MustParse(fields), Changelog: r.IntN(2) == 0}
		s := spec(in, fmt.Sprintf(`,"emit":%q,"per":%q`, pick("updates", "changelog"), per), aggregates...)
		events, longest := operatortest.EdgeEvents(r, s, 80), 20
		if (per == "batch" || in.Changelog) && rejectsRows(t, s, events) {
			longest = 1 // a rejected row divides a batch, which changes when results are emitted and empty groups are deleted
		}
		if operatortest.SameOutput(t, translated(s), s, i, longest, events); t.Failed() {
			t.Fatalf("case %d: %s, changelog: %t", i, fields, in.Changelog)
		}
	}
}

func TestARetractionRepeatsTheKeyOfItsInsertIfTheZerosHaveDifferentSigns(t *testing.T) {
	in := native.Input{Schema: schema.MustParse("k:float64")}
	o := operatortest.Open(t, translated(spec(in, `,"emit":"changelog"`, `{"fn":"count","as":"n"}`)), operatortest.KeepRows)
	defer o.Close()
	of := operatortest.Of
	o.Process(0, of(1, math.Copysign(0, -1)))
	o.Process(0, of(2, 0.0), of(3, 1.5))
	operatortest.Equal(t, "changes", o.Rows, []row{
		of(1, 0.0, int64(1)), of(2, 0.0, int64(1)).As(batch.UpdateBefore), of(2, 0.0, int64(2)).As(batch.UpdateAfter), of(3, 1.5, int64(1)),
	})
}

func rejectsRows(t *testing.T, s operatortest.Spec, events []operatortest.Event) bool {
	o := operatortest.Open(t, s, operatortest.DropRows)
	defer o.Close()
	return slices.ContainsFunc(events, func(e operatortest.Event) bool { return o.Try(0, e.Row) != nil })
}

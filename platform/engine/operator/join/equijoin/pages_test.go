package equijoin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

func TestAKeyWithSeveralPagesOfRows(t *testing.T) {
	const many, at = 2*pageRows + 100, int64(1000)
	inputs := []native.Input{
		{Schema: schema.MustParse("id:int64,at:timestamp,n:int64,text:utf8")},
		{Schema: schema.MustParse("rid:int64,rat:timestamp,rn:int64,rtext:utf8")},
	}
	text := strings.Repeat("x", 2*pageBytes/many)
	rows := func(id int64, n int) (out []operatortest.Row) {
		for i := range int64(n) {
			out = append(out, operatortest.Of(batch.NoTime, id, at, i, text))
		}
		return out
	}
	// Key 1 has many left rows, key 2 many right rows, and both have two partners. Keys 3 and 4 have no partners.
	const pairs = 2 * 2 * many
	for join, want := range map[string]int{Inner: pairs, Left: pairs + many, Full: pairs + 2*many, Semi: many + 2, Anti: many} {
		for kind, options := range map[string]string{"regular": "", "window": `,"closes":["at","rat"]`, "interval": `,"times":["at","rat"],"from":-5,"to":5`} {
			t.Run(kind+" "+join, func(t *testing.T) {
				s := operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Inputs: inputs, Key: []string{"id"}}
				if s.Config = fmt.Sprintf(`{"join":%q,"right_key":["rid"]%s}`, join, options); kind == "interval" {
					s.Plan, s.New = PlanInterval, func() operator.Operator { return NewInterval() }
				}
				o := operatortest.Open(t, s, operatortest.KeepRows)
				defer o.Close()
				o.Process(0, slices.Concat(rows(1, many), rows(3, many))...)
				o.Process(1, slices.Concat(rows(2, many), rows(4, many), rows(1, 2))...)
				o.Process(0, rows(2, 2)...)
				for input := range sides {
					o.Watermark(input, element.Watermark{Time: 1 << 40})
				}
				for _, row := range o.Rows {
					for i, v := range row.Values {
						if v == text {
							row.Values[i] = ""
						}
					}
				}
				got := operatortest.Materialise(t, o.Rows)
				slices.Sort(got)
				if total, distinct := len(got), len(slices.Compact(got)); total != want || distinct != want {
					t.Errorf("got %d rows, of which %d are distinct; want %d", total, distinct, want)
				}
			})
		}
	}
}

package changelognormalize

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var spec = operatortest.Spec{
	Plan: func(c Config, inputs []native.Input, key []string) (native.Plan, error) {
		p, err := Plan(c, inputs, key)
		p.State = append(p.State, jobgraph.State{Name: MarkState}, jobgraph.State{Name: largerow.State, Form: "hosted"})
		return p, err
	},
	New:    func() operator.Operator { return New() },
	Inputs: []native.Input{{Name: "cities", Schema: schema.MustParse("city:utf8,people:int64?"), Changelog: true}}, Key: []string{"city"},
}

// Upserts become changes that include the row that they replace.
func TestEachUpsertIsEmittedWithTheRowThatItReplaces(t *testing.T) {
	checkAgainstModel(t, Config{})
	checkAgainstModel(t, Config{ForwardUnchanged: true})
}

func checkAgainstModel(t *testing.T, c Config) {
	t.Helper()
	spec := spec
	spec.Config = fmt.Sprintf(`{"forward_unchanged": %t}`, c.ForwardUnchanged)
	operatortest.Histories(t, spec, operatortest.EveryRow, func(r *rand.Rand) []operatortest.Event {
		var events []operatortest.Event
		for i := range 400 {
			row := operatortest.Of(int64(i), fmt.Sprint("c", r.IntN(12)), int64(r.IntN(3))).As(batch.UpdateAfter)
			switch r.IntN(5) {
			case 0: // a delete contains only the key
				row = operatortest.Of(int64(i), row.Values[0], nil).As(batch.Delete)
			case 1:
				row.Kind = batch.Insert
			}
			events = append(events, operatortest.Event{Row: row})
		}
		return events
	}, func(events []operatortest.Event) (out []operatortest.Row) {
		held := map[any]operatortest.Row{}
		for _, e := range events {
			key := e.Row.Values[0]
			was, known := held[key]
			was.Time = e.Row.Time
			switch {
			case e.Row.Kind == batch.Delete:
				if known {
					out = append(out, was.As(batch.Delete))
				}
				delete(held, key)
				continue
			case known && was.Text() == e.Row.Text() && !c.ForwardUnchanged:
				continue
			case known:
				out = append(out, was.As(batch.UpdateBefore), e.Row.As(batch.UpdateAfter))
			default:
				out = append(out, e.Row.As(batch.Insert))
			}
			held[key] = e.Row
		}
		return out
	})
}

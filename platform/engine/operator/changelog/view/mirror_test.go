package view

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// With restores at any point, and snapshots that are abandoned halfway, the mirror emits each change exactly once.
func TestAMirrorEmitsOnlyDifferences(t *testing.T) {
	spec := operatortest.Spec{
		Plan: PlanMirror, New: func() operator.Operator { return NewMirror() }, Key: []string{"bucket"},
		Inputs: []native.Input{{Name: "updates", Schema: schema.Must(viewsource.Updates(schema.MustParse("n:int64")))}},
	}
	const buckets = 3
	// A key is one byte, and the value 0 means that it has no row.
	update := func(key byte, value, snapshot int64) operatortest.Event {
		bag := []byte{}
		if value != 0 {
			bag = appendCount(nil, binary.LittleEndian.AppendUint64([]byte{1}, uint64(value)), 1)
		}
		return operatortest.Event{Row: operatortest.Of(0, int64(key%buckets), string([]byte{key}), string(bag), snapshot, nil)}
	}
	operatortest.Histories(t, spec, operatortest.EveryRow, func(r *rand.Rand) (events []operatortest.Event) {
		for snapshot := range int64(20) {
			for range r.IntN(12) {
				key := byte(r.IntN(12))
				events = append(events, update(key, int64(r.IntN(3))*(100+int64(key)), snapshot+1))
			}
			for bucket := range int64(buckets * r.IntN(2)) {
				events = append(events, operatortest.Event{Row: operatortest.Of(0, bucket, nil, "", snapshot+1, nil)})
			}
		}
		return events
	}, func(events []operatortest.Event) (out []operatortest.Row) {
		values, snapshots := map[byte]int64{}, map[byte]any{}
		set := func(key byte, value int64) {
			switch was := values[key]; {
			case was == value:
			case was == 0:
				out = append(out, operatortest.Of(0, value))
			case value == 0:
				out = append(out, operatortest.Of(0, was).As(batch.Delete))
			default:
				out = append(out, operatortest.Of(0, was).As(batch.UpdateBefore), operatortest.Of(0, value).As(batch.UpdateAfter))
			}
			values[key] = value
		}
		for _, e := range events {
			v := e.Row.Values
			if key, ok := v[viewsource.KeyColumn].(string); ok {
				var value int64
				if bag, _ := v[viewsource.RowsColumn].(string); len(bag) > 0 {
					value = int64(binary.LittleEndian.Uint64([]byte(bag[len(bag)-8:])))
				}
				set(key[0], value)
				snapshots[key[0]] = v[viewsource.SnapshotColumn]
				continue
			}
			for _, key := range slices.Sorted(maps.Keys(values)) {
				if v[viewsource.BucketColumn] == int64(key%buckets) && snapshots[key] != v[viewsource.SnapshotColumn] {
					set(key, 0)
				}
			}
		}
		return out
	})
}

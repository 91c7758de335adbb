package metamorphic

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

// failure is the result of a case that does not pass. Shrinking preserves the symptom.
type failure struct{ symptom, details string }

// unsupported is the result of a case whose script is rejected as the manual describes.
var unsupported = &failure{symptom: "unsupported"}

func failf(symptom, format string, args ...any) *failure {
	return &failure{symptom, fmt.Sprintf(format, args...)}
}

// contents returns the rows that a consumer of a sink has after all changes.
func contents(q scenario.Query, changes []change) ([]model.Row, *failure) {
	var rows []model.Row
	identity := func(row model.Row) string {
		if q.Output == scenario.UpsertSink {
			return model.Key(row.Pick(q.Key))
		}
		return model.Key(row)
	}
	counts, latest, order := map[string]int{}, map[string]model.Row{}, []string{}
	for _, c := range changes {
		id := identity(c.Row)
		if _, seen := latest[id]; !seen {
			order = append(order, id)
		}
		switch latest[id] = c.Row; {
		case q.Output == scenario.AppendSink && c.Retracts:
			return nil, failf("retraction in an append-only sink", "%s", id)
		case q.Output == scenario.UpsertSink:
			if counts[id] = 1; c.Retracts {
				counts[id] = 0
			}
		case c.Retracts:
			counts[id]--
		default:
			counts[id]++
		}
	}
	for _, id := range order {
		if counts[id] < 0 {
			return nil, failf("wrong rows", "the sink retracts %s, which it has not written", id)
		}
		rows = append(rows, slices.Repeat([]model.Row{latest[id]}, counts[id])...)
	}
	return rows, nil
}

// compareRows compares two multisets. Opaque doubles only have to be close.
func compareRows(name string, types []model.Type, got, want []model.Row) *failure {
	surplus, rows := map[string]int{}, map[string]model.Row{}
	for sign, side := range map[int][]model.Row{1: got, -1: want} {
		for _, row := range side {
			key := model.Key(row)
			surplus[key], rows[key] = surplus[key]+sign, row
		}
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(surplus)), func(key string) bool { return surplus[key] == 0 })
	for _, a := range keys {
		for _, b := range keys {
			if n := min(surplus[a], -surplus[b]); n > 0 && isClose(types, rows[a], rows[b]) {
				surplus[a], surplus[b] = surplus[a]-n, surplus[b]+n
			}
		}
	}
	var lines []string
	for _, key := range keys {
		if n := surplus[key]; n != 0 {
			lines = append(lines, fmt.Sprintf("%+d %.400s", n, key))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return failf("wrong rows", "%s has %d rows, want %d. Surplus (+) and missing (-) rows:\n%s", name, len(got), len(want), strings.Join(lines[:min(len(lines), 10)], "\n"))
}

func isClose(types []model.Type, a, b model.Row) bool {
	for i, t := range types {
		x, isDouble := a[i].(float64)
		y, both := b[i].(float64)
		if model.Key(a[i]) != model.Key(b[i]) && !(t.Opaque && isDouble && both && math.Abs(x-y) <= 1e-6*max(1, math.Abs(y))) {
			return false
		}
	}
	return true
}

package boundaries

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// event is an insert, an update or a delete in a table whose key is c1.
type event struct{ before, after model.Row }

// either returns the text for the kind of an event.
func (e event) either(insert, update, remove string) string {
	if e.before == nil {
		return insert
	}
	return map[bool]string{true: update, false: remove}[e.after != nil]
}

// keyedTable returns a table whose rows have few different keys in c1.
func keyedTable(g sample.Generator, name string, rows int) *table {
	key := g.Type(sample.Pick(g, model.BigInt, model.String, model.String, model.Decimal, model.Date, model.Bytes, model.Timestamp))
	tb := denseTable(g, name, 4, rows, key, text)
	keys := shuffled(g, slices.DeleteFunc(g.Values(key, false), func(v model.Value) bool { return limits.cover(tb.name, key, v) })...)[:4]
	for _, row := range tb.rows {
		row[1] = sample.Pick(g, keys...)
	}
	return tb
}

// history turns the rows of a table into events, and returns them with the final rows. Some updates change the key.
func history(g sample.Generator, tb *table) (events []event, current []model.Row) {
	for _, row := range tb.rows {
		e := event{after: row}
		at := slices.IndexFunc(current, func(old model.Row) bool { return model.Key(old[1]) == model.Key(row[1]) })
		if at < 0 && len(current) > 0 && g.OneIn(3) {
			at = 0
		}
		if at >= 0 {
			e.before = current[at]
			current = slices.Delete(current, at, at+1)
			if unchanged := 2 + g.IntN(len(row)-2); g.OneIn(3) {
				e.after = nil
			} else {
				row[unchanged] = e.before[unchanged]
			}
		}
		if events = append(events, e); e.after != nil {
			current = append(current, row)
		}
	}
	return events, current
}

// row returns the row of an event in a format that has only one.
func (e event) row() model.Row {
	if e.after != nil {
		return e.after
	}
	return e.before
}

// changesOf returns events as retractions, or as upserts whose deletes contain only the key.
func changesOf(events []event, upserts bool) (changes []sample.Change) {
	for _, e := range events {
		switch {
		case e.before == nil:
		case upserts && (e.after == nil || model.Key(e.before[1]) != model.Key(e.after[1])):
			changes = append(changes, sample.Change{Kind: batch.Delete, Row: keyOnly(e.before)})
		case e.after == nil:
			changes = append(changes, sample.Change{Kind: batch.Delete, Row: e.before})
		case !upserts:
			changes = append(changes, sample.Change{Kind: batch.UpdateBefore, Row: e.before})
		}
		if e.after != nil {
			changes = append(changes, sample.Change{Kind: map[bool]batch.Kind{true: batch.Insert, false: batch.UpdateAfter}[e.before == nil], Row: e.after})
		}
	}
	return changes
}

// keyOnly returns a row with the same key, and with zero or NULL in the other columns.
func keyOnly(row model.Row) model.Row {
	return append(model.Row{int64(0), row[1]}, make(model.Row, len(row)-2)...)
}

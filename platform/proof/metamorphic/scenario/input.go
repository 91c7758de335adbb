package scenario

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

var firstEventTime = Start.Add(-24 * time.Hour).UnixMicro()

// timeUnitMs is the unit of event times and window sizes, so that many rows are on the boundary of a window.
const timeUnitMs = 250

// The indexes of the tables that some operations require.
const (
	lateTable     = 1
	UpdatingTable = 2
)

// tables generates two append-only tables and some others, and returns their events in the order of publication.
func (g *generator) tables() (events []model.Event) {
	forms := []model.Form{model.AppendOnly, model.AppendOnly, pick(g, model.Upserts, model.Debezium, model.Changelog), model.Versioned, model.Static}
	if g.target != Server && g.oneIn(2) && g.focus != onShortTTL {
		forms[len(forms)-1] = model.External
	}
	if g.focus == onDroppedState { // the other forms require state to retract a row
		forms[UpdatingTable] = model.Changelog
	}
	eventTime := model.Type{Kind: pick(g, model.Timestamp, model.TimestampLTZ), Precision: 3}
	if g.c.Options.Zone != "" {
		eventTime.Kind = model.TimestampLTZ
	}
	shared := []model.Type{g.columnType(2), g.columnType(2)} // so that tables can be joined on any type
	if g.oneIn(8) || g.focus == onClock && g.oneIn(2) {      // state does not keep the sign of zero
		shared[0] = double
	}
	for _, form := range forms {
		t := model.Table{Form: form, Key: []int{model.ID}, Partitions: 1 + g.IntN(3), Types: []model.Type{bigint, eventTime, integer, instant}}
		t.Types = append(t.Types, shared[0], pick(g, shared[1], g.columnType(2)), pick(g, text, text, model.Type{Kind: model.Array, Fields: []model.Type{integer}}, wide))
		if g.focus == onLongValues {
			t.Types[len(t.Types)-1] = wide
		}
		if extra := t.Types[4]; form != model.AppendOnly && form != model.Versioned && extra.Comparable() && g.oneIn(3) {
			t.Key = append(t.Key, 4)
		}
		if t.HasWatermark() {
			if t.DelayMs = pick(g, 1, 1000, 5000); g.hasSessions { // only rows that are out of order merge sessions
				t.DelayMs = 5000
			}
		}
		g.c.Tables = append(g.c.Tables, t)
	}
	if g.focus == onClock && g.oneIn(2) { // the order of arrival is then defined
		g.c.Tables[0].Partitions = 1
	}
	if g.hasLateRows {
		g.c.Tables[lateTable].Late, g.c.Tables[lateTable].Partitions = true, 1
	}
	static := &g.c.Tables[len(forms)-1]
	for id := range 2 + g.Int64N(6) {
		static.Rows = append(static.Rows, g.tableRow(static, id, firstEventTime))
	}
	now, stepUnits := firstEventTime, pick[int64](g, 2, 4, 12)
	count, shift := g.scale*pick(g, 30, 60, 60, 120), 0
	if g.c.Options.Zone != "" { // the clocks change after a quarter of the events
		_, transition := time.Date(1999, pick(g, time.January, time.June), 1, 0, 0, 0, 0, g.c.Options.zone()).ZoneBounds()
		_, before := transition.Add(-time.Second).Zone()
		_, after := transition.Zone()
		now, shift = transition.UnixMicro()-int64(count/8)*stepUnits*timeUnitMs*1000, max(before-after, after-before)
	}
	for n := range count {
		if now += g.Int64N(stepUnits) * timeUnitMs * 1000; shift > 0 && n == count/2 {
			events = append(events, repeated(events, int64(shift)*1_000_000)...)
			now += int64(shift) * 1_000_000
		}
		events = append(events, g.event(pick(g, 0, 0, 0, 1, 1, 2, 2, 2, 3), int64(n), now))
	}
	return events
}

// event returns a change. Unless the table has late rows, its time is before now by less than the watermark delay.
func (g *generator) event(table int, id, now int64) model.Event {
	t := &g.c.Tables[table]
	if t.DelayMs > timeUnitMs && g.oneIn(2) {
		now -= (g.Int64N(int64(t.DelayMs/timeUnitMs))*timeUnitMs + pick[int64](g, 0, 0, 1, timeUnitMs-1)) * 1000
	}
	if t.Late && g.oneIn(3) {
		now -= (int64(t.DelayMs/timeUnitMs) + g.Int64N(24)) * timeUnitMs * 1000
	}
	e := model.Event{Table: table, Bad: g.hasBadRecords && g.oneIn(15)}
	if t.Form != model.AppendOnly {
		id, e.Delete = g.Int64N(int64(8*g.scale)), t.Form != model.Versioned && g.oneIn(5)
	}
	e.Row = g.tableRow(t, id, now)
	return e
}

func (g *generator) tableRow(t *model.Table, id, at int64) model.Row {
	row := g.row(t.Types)
	row[model.ID], row[model.EventTime] = id, at
	if row[model.Group] != nil {
		row[model.Group] = g.Int64N(4)
	}
	if row[model.Due] != nil {
		row[model.Due] = Start.Add(time.Duration(g.IntN(9)-2) * Tick).UnixMicro()
	}
	if slices.Contains(t.Key, 4) && row[4] == nil {
		row[4] = g.nonNull(t.Types[4])
	}
	return row
}

// steps divides the events among publications, and puts disturbances between them.
func (g *generator) steps(events []model.Event) (steps []Step) {
	actions := []Action{Checkpoint, Checkpoint, Checkpoint, Pause, Kill, Rescale, Sleep, Respell}
	if g.target == Server {
		actions = []Action{Checkpoint, Kill, Rescale, Sleep, Respell, Edit, Edit, Edit, Savepoint, Savepoint, Restore, Restore}
	}
	if g.focus == onDroppedState {
		actions = append(actions, Forget, Forget, Forget, Forget)
	}
	queries := g.c.Queries
	for portion := 1 + len(events)/pick(g, 2, 3, 6); len(events) > 0; {
		n := min(1+g.IntN(2*portion), len(events))
		steps, events = append(steps, Step{Action: Publish, Events: events[:n]}), events[n:]
		for i := g.IntN(3); i > 0 && g.c.Options.Mode != AdHoc; i-- {
			step := Step{Action: pick(g, actions...)}
			switch step.Action {
			case Pause, Sleep:
				step.N = pick(g, 50, 1500, 4000)
			case Rescale:
				if step.N = 1 + g.IntN(4); g.hasLateRows {
					step.N = 1
				}
			case Respell:
				if step.N = 1 + g.IntN(1000); g.hasUDFs { // another spelling can lose the state of an awaiting function
					step = Step{Action: Checkpoint}
				}
			case Edit:
				queries = g.edit(queries)
				step.Queries = queries
			}
			steps = append(steps, step)
		}
	}
	return steps
}

// repeated returns the append-only events again, with other IDs and later. If the clocks were set back by that time, windows
// repeat with the same local bounds.
func repeated(events []model.Event, micros int64) (again []model.Event) {
	const idOffset = 1_000_000
	for _, e := range events {
		if e.Table < UpdatingTable {
			e.Row = slices.Clone(e.Row)
			e.Row[model.ID], e.Row[model.EventTime] = e.Row[model.ID].(int64)+idOffset, e.Row[model.EventTime].(int64)+micros
			again = append(again, e)
		}
	}
	return again
}

package source

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
)

// Declared is the event time and watermark of a SQL table, as expressions over the source columns,
// in microseconds.
type Declared struct {
	Time      *expr.Node `json:"time"`
	Watermark *expr.Node `json:"watermark"` // the time up to which the input is complete after the row
	// Guarded makes an overflow or an invalid date in them a row error, as expr.Node.Guarded does.
	Guarded bool `json:"guarded,omitempty"`
	// GuardsJob makes an overflow in them fail the job, as expr.Node.GuardsJob does.
	GuardsJob bool `json:"guards_job,omitempty"`
}

// UsesClock reports whether there is a declaration, and its rows use processing time.
func (d *Declared) UsesClock() bool { return d != nil && d.clocked() }

// clocked reports whether rows use processing time.
func (d *Declared) clocked() bool { return d.Time.Op == expr.OpCall && d.Time.Name == "PROCTIME" }

// declared computes the event time and watermark of each row. Lateness depends only on the order of the rows in a
// split: a batch is cut before a late row, and the watermark that makes the row late is emitted first.
type declared struct {
	program    *expr.Program
	time, mark int
	rows       []int32
	// clock is set if rows use processing time. Time then advances without records, and idle splits hold nothing back.
	clock bool
	// untimed is set if every time is 0 and the watermark is NULL, as in batch mode.
	untimed bool
}

func newDeclared(d *Declared, in *schema.Schema) (*declared, error) {
	out := &declared{program: expr.NewProgram(in), clock: d.clocked()}
	out.untimed = d.Time.Op == expr.OpConstant && !d.Time.Value.Null && d.Time.Value.Int == 0 && d.Watermark.Op == expr.OpConstant && d.Watermark.Value.Null
	time, mark := d.Time, d.Watermark
	if d.Guarded {
		time, mark = expr.Guard(time), expr.Guard(mark)
	} else if d.GuardsJob {
		time, mark = expr.GuardJob(time), expr.GuardJob(mark)
	}
	var err error
	if out.time, err = out.program.Add(time); err == nil {
		out.mark, err = out.program.Add(mark)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot compile the watermark declaration: %w", err)
	}
	return out, nil
}

// millisecond is the resolution of SQL watermarks. A watermark covers its entire millisecond.
const millisecond = 1000

// covered returns the last microsecond of the millisecond that contains a time.
func covered(micros int64) int64 {
	rest := micros % millisecond
	if rest < 0 {
		rest += millisecond
	}
	return micros - rest + millisecond - 1
}

// emitDeclared emits the rows of a split. It takes ownership of b.
func (o *Operator) emitDeclared(i int, b *batch.Batch, now int64) error {
	defer b.Release()
	d, s := o.declared, o.splits[i]
	if d.untimed && b.Len() > 0 {
		v := b.Retain().View()
		v.ZeroTimes()
		return o.give(v)
	}
	d.program.Load(b, now)
	at, marks := d.program.Value(d.time), d.program.Value(d.mark)
	if err := d.program.Broken(); err != nil {
		return fmt.Errorf("cannot compute the event time: %w", err)
	}
	failures := d.failures()
	o.noteOverdue(s, b, at.Ints)
	times := b.MakeTimes()
	d.rows = d.rows[:0]
	sent, bound := s.Watermark, o.bound(now)
	if n := b.Len(); n > 0 && failures == nil && b.Sel == nil && at.Valid == nil && marks.Valid == nil {
		if latest, ok := onTime(at.Ints[:n], marks.Ints, bound); ok {
			copy(times, at.Ints)
			s.advance(covered(latest))
			return o.give(b.Retain().View())
		}
	}
	latest := element.MinTime // the highest watermark in this batch
	flush := func() error {
		if len(d.rows) == 0 {
			return nil
		}
		v := b.Retain().View()
		if v.Sel != nil || len(d.rows) < b.Physical() { // a full batch is faster without a selection
			copy(v.Select(len(d.rows)), d.rows)
		}
		d.rows = d.rows[:0]
		return o.give(v)
	}
	removeKey := func(row int32) {
		if o.turnIntoDelete(b, int(row)) {
			times[row], d.rows = batch.NoTime, append(d.rows, row)
		}
	}
	for n := range b.Len() {
		row := int32(b.Row(n))
		if failure, failed := failures[row]; failed || at.Null(row) {
			if o.deletesKey(b, int(row)) {
				times[row], d.rows = batch.NoTime, append(d.rows, row)
				continue
			}
			if err := o.withoutDeclaredTime(b, int(row), failure); err != nil {
				return err
			}
			removeKey(row)
			continue
		}
		times[row] = at.Ints[row]
		if times[row] > bound {
			o.ahead++
			o.warnAhead(times[row])
			if o.dead == nil {
				d.rows = append(d.rows, row)
				continue
			}
			if err := o.rejectRow(o.tooFar(times[row]), b, int(row)); err != nil {
				return err
			}
			removeKey(row)
			continue
		}
		if times[row] <= s.Watermark && s.Watermark > sent {
			if err := flush(); err != nil {
				return err
			}
			sent = s.Watermark
			o.merger.Update(i, element.Watermark{Time: sent, Status: s.status()})
			if err := o.passWatermark(); err != nil {
				return err
			}
		}
		d.rows = append(d.rows, row)
		if mark := marks.Ints[row]; mark > latest && !marks.Null(row) {
			latest = mark
			s.advance(covered(mark))
		}
	}
	return flush()
}

// failures returns the errors of the rows whose time or watermark could not be computed, or nil. Their values are undefined.
func (d *declared) failures() (byRow map[int32]string) {
	for _, f := range d.program.Failed() {
		if byRow == nil {
			byRow = map[int32]string{}
		}
		byRow[f.Row] = f.Text
	}
	return byRow
}

// withoutDeclaredTime is like withoutTime, but reports the failure of the row's expressions, if any.
func (o *Operator) withoutDeclaredTime(b *batch.Batch, row int, failure string) error {
	if failure == "" {
		return o.withoutTime(b, row)
	}
	reason := "cannot compute the event time: " + failure
	if o.dead == nil {
		return &native.RowError{Permanent: true, Text: reason}
	}
	return o.rejectRow(reason, b, row)
}

// onTime returns the highest watermark of rows. It reports false if a row is after bound, or if the watermark of an
// earlier row may make it late.
func onTime(times, marks []int64, bound int64) (int64, bool) {
	latest := element.MinTime
	marks = marks[:len(times)]
	for i, t := range times {
		if t > bound || t <= latest || uint64(t-latest) < millisecond {
			return 0, false
		}
		latest = max(latest, marks[i])
	}
	return latest, latest > element.MinTime
}

// tick advances the watermarks of a processing-time source. Any record that arrives from now on is later.
func (o *Operator) tick(now int64) {
	for i, s := range o.splits {
		if !s.Ended {
			s.Watermark = max(s.Watermark, covered(now-millisecond))
			o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: element.Active})
		}
	}
}

// wake reactivates all splits when one split of an idle source receives a record. Records may be on their way to the
// others, so each split counts until it becomes idle again.
func (o *Operator) wake(now int64) {
	for _, s := range o.splits {
		if !s.Idle && !s.Ended {
			return
		}
	}
	for i, s := range o.splits {
		if s.Ended {
			continue
		}
		s.Idle, s.drainedAt = false, max(now, 1)
		o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: element.Active})
	}
}

// withoutTime rejects a row whose event time is null.
func (o *Operator) withoutTime(b *batch.Batch, row int) error {
	if o.dead == nil {
		return errNullTime(o.config.EventTime)
	}
	return o.rejectRow(nullTime, b, row)
}

// Derive implements native.Deriver. The connector declares the changelog mode.
func (c Config) Derive(_ *native.Operator, out *native.Stream) {
	switch {
	case c.Declared == nil:
		out.Times = []string{c.EventTime}
	case c.Declared.Time.Op == expr.OpColumn:
		out.Times = []string{c.Declared.Time.Name}
	default:
		out.ComputedTime = c.Declared.Time
	}
}

// AssignTimes sets the declared event times of a batch that is read without this operator, and returns the watermark after it.
// A row without an event time is an error.
func (d *Declared) AssignTimes(b *batch.Batch, now int64) (watermark int64, _ error) {
	compiled, err := newDeclared(d, b.Schema)
	if err != nil {
		return 0, err
	}
	compiled.program.Load(b, now)
	at, marks := compiled.program.Value(compiled.time), compiled.program.Value(compiled.mark)
	if err := compiled.program.Broken(); err != nil {
		return 0, fmt.Errorf("cannot compute the event time: %w", err)
	}
	times, failures, watermark := b.MakeTimes(), compiled.failures(), element.MinTime
	for n := range b.Len() {
		row := int32(b.Row(n))
		if failure, failed := failures[row]; failed || at.Null(row) {
			return 0, fmt.Errorf("cannot compute the event time: %s", cmp.Or(failure, "it is NULL"))
		}
		if times[row] = at.Ints[row]; !marks.Null(row) {
			watermark = max(watermark, covered(marks.Ints[row]))
		}
	}
	return watermark, nil
}

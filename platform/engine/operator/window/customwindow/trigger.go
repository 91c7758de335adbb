package customwindow

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

// MaxTriggerStateBytes is the maximum size of the state that a trigger stores for one window.
const MaxTriggerStateBytes = 64 << 10

// TriggerConfig names a trigger function and its schemas.
type TriggerConfig struct {
	udf.Config
	Input  string `json:"input"`
	Output string `json:"output"`
}

// The columns that a trigger can declare, in addition to the key, "row" and "state".
var (
	eventColumns     = schema.MustParse("event:utf8,count:int64,time:timestamp,clock:timestamp")
	timeEventColumns = schema.MustParse("window_start:timestamp,window_end:timestamp,timing:utf8")
	decisionColumns  = schema.MustParse("fire:bool,purge:bool,timer:timestamp?,processing_timer:timestamp?")
)

// triggerLayout is a trigger that is bound to an input.
type triggerLayout struct {
	input, output *schema.Schema
	state         *schema.Schema // nil if the trigger has no state
	members       []int          // the input column of each member of "row"
	keyColumns    []int          // for each column of input, the key column that it is, or -1
}

func (c *TriggerConfig) bind(in, keys *schema.Schema, timed bool) (l *triggerLayout, err error) {
	l = &triggerLayout{}
	if l.input, err = schema.Parse(c.Input); err != nil {
		return nil, fmt.Errorf("cannot parse the input schema of the trigger: %w", err)
	}
	if l.output, err = schema.Parse(c.Output); err != nil {
		return nil, fmt.Errorf("cannot parse the output schema of the trigger: %w", err)
	}
	offered := &schema.Schema{Fields: slices.Clone(eventColumns.Fields)}
	if timed {
		offered.Fields = append(offered.Fields, timeEventColumns.Fields...)
	}
	builtin := len(offered.Fields)
	offered.Fields = append(offered.Fields, keys.Fields...)
	for _, f := range l.input.Fields {
		at := slices.IndexFunc(offered.Fields, func(o schema.Field) bool { return o.Name == f.Name })
		switch {
		case (f.Name == "row" || f.Name == "state") && !f.Type.Nullable:
			return nil, native.Refuse("declare the column as nullable (optional)", "input column %s of trigger %s must be nullable, because the %[1]s column is null for some events", f.Name, c.Function)
		case f.Name == "row" && f.Type.Kind != schema.Struct:
			return nil, native.Refuse("", "input column 'row' of trigger %s must be a struct, but has type %s", c.Function, f.Type)
		case f.Name == "row":
			at = -1
			l.members, err = bindMembers(&f.Type, in, "trigger "+c.Function)
		case f.Name == "state":
			at = -1
			l.state, err = schema.New(f)
		case at < 0:
			return nil, native.Refuse("use "+strings.Join(offered.Names(), ", ")+", row or state", "trigger %s declares an unknown input column %s", c.Function, f.Name)
		case !project.Widens(offered.Fields[at].Type, f.Type):
			return nil, native.Refuse("", "input column %s of trigger %s must have type %s, but has type %s", f.Name, c.Function, offered.Fields[at].Type, f.Type)
		}
		if err != nil {
			return nil, err
		}
		l.keyColumns = append(l.keyColumns, max(at-builtin, -1))
	}
	return l, l.checkOutput(c.Function)
}

func (l *triggerLayout) checkOutput(name string) error {
	if l.output.Index("fire") < 0 {
		return native.Refuse("return a row with a boolean field named 'fire'", "the output of trigger %s has no column named 'fire'", name)
	}
	for _, f := range l.output.Fields {
		var want schema.Type
		switch at := decisionColumns.Index(f.Name); {
		case at >= 0:
			want = decisionColumns.Fields[at].Type
			f.Type.Nullable = f.Type.Nullable && want.Nullable // a null flag is false
		case f.Name == "state" && l.state != nil:
			want, f.Type.Nullable = l.state.Fields[0].Type, true
		case f.Name == "state":
			return native.Refuse("add a nullable field named 'state' to the trigger's input", "trigger %s returns a 'state' field, but has no such field in its input", name)
		default:
			return native.Refuse("use "+strings.Join(decisionColumns.Names(), ", ")+" or state", "trigger %s declares an unknown output column %s", name, f.Name)
		}
		if !f.Type.Equal(&want) {
			return native.Refuse("", "output column %s of trigger %s must have type %s, but has type %s", f.Name, name, want, f.Type)
		}
	}
	if l.state != nil && l.output.Index("state") < 0 {
		return native.Refuse("add a field named 'state' to the trigger's output", "trigger %s has a 'state' field in its input, but not in its output", name)
	}
	return nil
}

// mapper calls a stateless function; see udf.Mapper.
type mapper interface {
	Map(columns []frame.Column, n int, results udf.Results) error
	Close() error
}

// decider asks a trigger for decisions.
type decider struct {
	o        *Operator
	function mapper
	input    *frame.Builder
	state    *packed.Format
	events   []event
}

func newDecider(o *Operator, function mapper) *decider {
	d := &decider{o: o, function: function, input: frame.NewBuilder(o.trigger.input)}
	if o.trigger.state != nil {
		d.state = packed.New(o.trigger.state)
	}
	return d
}

// decide sets the decision of each event. b is the batch of their rows.
func (d *decider) decide(events []event, b *batch.Batch) error {
	d.events = events
	d.input.Reset()
	now := d.o.ctx.Clock()
	for i := range events {
		if err := d.appendEvent(&events[i], b, now); err != nil {
			return err
		}
	}
	return d.function.Map(d.input.Columns(), len(events), d)
}

// Take implements udf.Results.
func (d *decider) Take(first, _ int, outputs []frame.Output) {
	out := &outputs[0]
	for row, cause := range out.Causes {
		if row > 0 && out.Causes[row-1] == cause {
			d.Fail(first+int(cause), d.o.config.Trigger.Function+": it returned more than one row")
		} else {
			d.readDecision(first+int(cause), out.Columns, row)
		}
	}
}

// Fail implements udf.Results.
func (d *decider) Fail(i int, reason string) { d.events[i].failure = reason }

func (d *decider) appendEvent(e *event, b *batch.Batch, now int64) error {
	l, w := d.o.trigger, &e.window
	for i := range l.input.Fields {
		to := d.input.Column(i)
		switch name := l.input.Fields[i].Name; {
		case l.keyColumns[i] >= 0:
			if err := d.o.decodeKey(e.slot); err != nil {
				return err
			}
			appendWidened(to, &d.o.key.Columns()[l.keyColumns[i]], 0)
		case name == "event":
			to.AppendString(e.kind)
		case name == "timing":
			to.AppendString(e.timing())
		case name == "count" && e.kind == rowEvent:
			to.AppendInt64(w.rows + 1)
		case name == "count":
			to.AppendInt64(w.rows)
		case name == "time" && e.kind == endEvent && !d.o.config.timed() && w.latest != none:
			to.AppendInt64(w.latest)
		case name == "time":
			to.AppendInt64(e.time)
		case name == "clock":
			to.AppendInt64(now)
		case name == "window_start":
			to.AppendInt64(w.start)
		case name == "window_end":
			to.AppendInt64(w.end)
		case name == "row" && e.kind == rowEvent:
			appendStruct(to, b.Columns, l.members, e.row)
		case name == "state" && len(w.state) > 0:
			if err := d.state.Read(w.state, d.input, i); err != nil {
				return fmt.Errorf("cannot decode the state of a trigger: %w", err)
			}
		default:
			to.AppendNull()
		}
	}
	return nil
}

func (d *decider) readDecision(i int, out []frame.Column, row int) {
	e := &d.events[i]
	for c := range out {
		if out[c].Null(row) {
			continue
		}
		switch d.o.trigger.output.Fields[c].Name {
		case "fire":
			e.fire = out[c].Bool(row)
		case "purge":
			e.purge = out[c].Bool(row)
		case "timer":
			e.timers[eventClock] = out[c].IntAt(row)
		case "processing_timer":
			e.timers[processingClock] = out[c].IntAt(row)
		case "state":
			e.state = d.state.Append(nil, out[c:c+1], row)
		}
	}
	name := d.o.config.Trigger.Function
	repeats := func(kind string, clock int) bool {
		return e.kind == kind && e.timers[clock] != none && e.timers[clock] <= e.time
	}
	switch {
	case len(e.state) > MaxTriggerStateBytes:
		e.failure = fmt.Sprintf("%s: the state has %d bytes, but the limit is %d", name, len(e.state), MaxTriggerStateBytes)
	case repeats(timerEvent, eventClock) || repeats(processingTimerEvent, processingClock):
		e.failure = name + ": the next timer must be later than the timer that fired"
	}
}

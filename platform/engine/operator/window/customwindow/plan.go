package customwindow

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "custom_window"

// The limits of one window. They leave room in a call to the window function, which receives all rows at once.
const (
	MaxRows  = 100_000
	MaxBytes = 4 << 20
)

// The kinds of windows in addition to those of package assigner.
const (
	Session = "session"
	Count   = "count"
	Global  = "global"
)

// RowsColumn is the output column with the contents of a window.
const RowsColumn = "rows"

// Config is the operator's configuration in a job graph. Durations are in microseconds.
type Config struct {
	Window string `json:"window"`
	Time   string `json:"time,omitempty" lineage:"column"` // the column; empty means the event time of the row
	// Size is a number of rows for Count, as is Slide, and the gap for Session.
	Size     int64 `json:"size,omitempty"`
	Slide    int64 `json:"slide,omitempty"`
	Offset   int64 `json:"offset,omitempty"`
	Lateness int64 `json:"lateness,omitempty"`
	// Late adds a side output with the rows that are late for all of their windows.
	Late bool `json:"late,omitempty"`
	// Function is the input schema of the window function, which selects the members of RowsColumn.
	Function string         `json:"function"`
	Trigger  *TriggerConfig `json:"trigger,omitempty"`
	// Retracting is set if each firing replaces the window's previous result.
	Retracting *RetractingConfig `json:"retracting,omitempty"`
}

// timed reports whether the windows have a start and an end.
func (c *Config) timed() bool { return c.Window != Count && c.Window != Global }

// NeedsWatermarks reports whether the windows or their trigger depend on event time. The configuration must be valid.
func (c *Config) NeedsWatermarks() bool {
	return c.timed() || c.Trigger != nil && schema.MustParse(c.Trigger.Output).Index("timer") >= 0
}

// layout is a configuration that is bound to an input.
type layout struct {
	keys, output *schema.Schema
	time         int   // the input column, or -1
	members      []int // the input column of each member of RowsColumn
	trigger      *triggerLayout
	results      []*schema.Schema // the outputs of the window function, if the operator calls it
	arguments    []int            // the column of output for each input column of that function
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	switch {
	case len(inputs) != 1 || len(key) == 0:
		return native.Plan{}, native.Refuse("add a 'key' field to the operator, as in 'key: [COLUMN]'", "a window requires exactly one input and a key")
	case inputs[0].Changelog:
		return native.Plan{}, native.Refuse("", "a window requires append-only input, but %s produces retractions", inputs[0].Name)
	}
	if err := c.check(); err != nil {
		return native.Plan{}, err
	}
	in := inputs[0].Schema
	l, err := c.bind(in, key)
	if err != nil {
		return native.Plan{}, err
	}
	// The states refer to each other, so they have the same description: an edit keeps or drops all of them.
	shape := fmt.Sprintf("%s(%s) %d %d %d;%s", c.Window, c.Time, c.Size, c.Slide, c.Offset, in)
	if l.trigger != nil && l.trigger.state != nil {
		shape += ";" + l.trigger.state.String()
	}
	p := native.Plan{Config: c, Output: l.output, Key: [][]string{key}, State: []jobgraph.State{
		windowsState: {Name: "windows", Kind: "map", Form: "hosted", Codec: "custom windows", Value: shape},
		rowsState:    {Name: "rows", Kind: "map", Form: "hosted", Codec: "window rows", Value: shape},
		dueState:     {Name: "due", Kind: "map", Form: "hosted", Codec: "window timers", Value: shape},
	}}
	if c.Retracting != nil {
		c.Retracting.plan(&p, l, shape)
	}
	if c.Late {
		p.Side = append(p.Side, native.Side{Name: "late", Schema: in})
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	out.Changelog = c.Retracting != nil
	for i := 1; out.Changelog && i < min(len(c.Retracting.Outputs), len(o.Outputs)); i++ {
		o.Outputs[i].Changelog = true
	}
}

func (c *Config) check() error {
	switch c.Window {
	case Count:
		if c.Size < 1 || c.Size > MaxRows || c.Slide < 1 {
			return native.Refuse("", "a count window requires a size from 1 to %d rows and a slide of at least 1 row", MaxRows)
		}
	case Global:
		if c.Trigger == nil {
			return native.Refuse("add trigger: FUNCTION", "a global window requires a trigger")
		}
	case Session:
		if c.Size <= 0 {
			return native.Refuse("add gap: 30m", "a session window requires a gap")
		}
	default:
		return assigner.Check(c.Window, c.Size, c.Slide)
	}
	return nil
}

func (c *Config) bind(in *schema.Schema, key []string) (*layout, error) {
	for _, name := range append(slices.Clone(key), c.Time) {
		if name != "" && in.Index(name) < 0 {
			return nil, native.Refuse(nearest.Suggest(name, in.Names()), "the input has no column %q", name)
		}
	}
	l := &layout{time: in.Index(c.Time)}
	if l.time >= 0 && in.Fields[l.time].Type.Kind != schema.Timestamp {
		return nil, native.Refuse("", "column %s has type %s, but a window requires a timestamp", c.Time, in.Fields[l.time].Type)
	}
	var err error
	if l.keys, err = in.Project(key...); err != nil {
		return nil, native.Refuse("", "invalid key: %v", err)
	}
	declared, err := schema.Parse(c.Function)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the input schema of the window function: %w", err)
	}
	at := declared.Index(RowsColumn)
	if at < 0 || declared.Fields[at].Type.Kind != schema.List || declared.Fields[at].Type.Elem.Kind != schema.Struct {
		return nil, native.Refuse("declare a field named 'rows' as a list of structs that contain the input columns used by the function",
			"the input of a window function requires the column %s of type list<struct<…>>, but has %s", RowsColumn, declared)
	}
	if l.members, err = bindMembers(declared.Fields[at].Type.Elem, in, "the window function"); err != nil {
		return nil, err
	}
	fields := append(slices.Clone(l.keys.Fields), declared.Fields[at])
	if c.timed() {
		fields = append(fields, firingColumns.Fields...)
	}
	if l.output, err = schema.New(fields...); err != nil {
		return nil, native.Refuse("rename the key column", "invalid input for the window function: %v", err)
	}
	if c.Retracting != nil {
		if err := c.Retracting.bind(l, declared); err != nil {
			return nil, err
		}
	}
	if c.Trigger != nil {
		l.trigger, err = c.Trigger.bind(in, l.keys, c.timed())
	}
	return l, err
}

// firingColumns follow the key and the rows in the output of time windows.
var firingColumns = schema.MustParse("window_start:timestamp,window_end:timestamp,timing:utf8,firing:int64")

// bindMembers finds the input column for each member of a struct.
func bindMembers(row *schema.Type, in *schema.Schema, reader string) ([]int, error) {
	var columns []int
	for _, member := range row.Fields {
		at := in.Index(member.Name)
		if at < 0 {
			return nil, native.Refuse(nearest.Suggest(member.Name, in.Names()), "%s reads column %s, but the input has no such column", reader, member.Name)
		}
		if have := in.Fields[at].Type; !project.Widens(have, member.Type) {
			return nil, native.Refuse("change the type in the source or in the function", "%s requires column %s to have type %s, but the input column has type %s", reader, member.Name, member.Type, have)
		}
		columns = append(columns, at)
	}
	return columns, nil
}

// appendStruct appends the given columns of a row as one struct.
func appendStruct(to *frame.ColumnBuilder, columns []frame.Column, members []int, row int) {
	to.AppendStruct()
	for i, at := range members {
		appendWidened(to.Child(i), &columns[at], row)
	}
}

// appendWidened appends a value to a column of the same type or a wider one.
func appendWidened(to *frame.ColumnBuilder, from *frame.Column, row int) {
	switch kind := to.Type().Kind; {
	case from.Null(row):
		to.AppendNull()
	case kind == from.Type.Kind:
		to.AppendFrom(from, row)
	case kind == schema.Float64:
		to.AppendFloat64(from.FloatAt(row))
	default:
		to.AppendInt(from.IntAt(row))
	}
}

package planner

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// windowPrefix starts the ID of the operator that buffers the windows of a window function.
const windowPrefix = "window."

// windowFields lists, for each type of a custom window, the fields that it accepts in addition to "type".
var windowFields = map[string][]string{
	"tumbling":   {"size", "offset", "time", "allowed_lateness", "late", "trigger"},
	"sliding":    {"size", "slide", "offset", "time", "allowed_lateness", "late", "trigger"},
	"cumulating": {"size", "step", "offset", "time", "allowed_lateness", "late", "trigger"},
	"session":    {"gap", "time", "allowed_lateness", "late", "trigger"},
	"count":      {"size", "slide"},
	"global":     {"time", "trigger"},
}

// customWindowConfig translates the window field of an operator. It also returns the name of the trigger, if any.
func customWindowConfig(raw json.RawMessage) (c customwindow.Config, trigger string, err error) {
	var fields map[string]json.RawMessage
	var typeName string
	types := slices.Sorted(maps.Keys(windowFields))
	if json.Unmarshal(raw, &fields) != nil || json.Unmarshal(fields["type"], &typeName) != nil {
		return c, "", native.Refuse("for example, window: {type: tumbling, size: 1m}", "the window definition is missing the 'type' field")
	}
	allowed, known := windowFields[typeName]
	if !known {
		return c, "", native.Refuse(nearest.Suggest(typeName, types), "unknown window type %q", typeName)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch {
		case name == "trigger" && typeName == customwindow.Count:
			return c, "", native.Refuse("use a window of type 'global' with a trigger that fires when 'count' reaches the desired number of rows", "a count window cannot have a trigger")
		case name == "early_firing":
			return c, "", native.Refuse("add a trigger that fires before the end of the window", "a window function does not support early_firing")
		case name != "type" && !slices.Contains(allowed, name):
			return c, "", native.Refuse(nearest.Suggest(name, allowed), "a %s window has no field %q", typeName, name)
		}
	}
	if typeName == customwindow.Count {
		var w struct{ Size, Slide int64 }
		if json.Unmarshal(raw, &w) != nil {
			return c, "", native.Refuse("for example, size: 100", "the size and slide of a count window must be integers")
		}
		if fields["slide"] == nil {
			w.Slide = w.Size
		}
		return customwindow.Config{Window: typeName, Size: w.Size, Slide: w.Slide}, "", nil
	}
	var w struct {
		Type, Time, Late, Trigger      string
		Size, Slide, Step, Gap, Offset span
		Lateness                       span `json:"allowed_lateness"`
	}
	switch err := native.Decode(raw, &w); {
	case err != nil:
		return c, "", err
	case w.Late != "" && w.Late != "drop" && w.Late != "output":
		return c, "", native.Refuse("set 'late' to 'drop' or 'output'", "invalid value %q for the 'late' field", w.Late)
	case w.Time == processing:
		return c, "", native.Refuse("use a window of type 'global' with a trigger that sets processing_timer", "window functions do not support processing-time windows")
	}
	return customwindow.Config{
		Window: orElse(windowNames[typeName], typeName), Time: w.Time, Size: max(w.Size.Duration, w.Gap.Duration).Microseconds(),
		Slide: max(w.Slide.Duration, w.Step.Duration).Microseconds(), Offset: w.Offset.Microseconds(),
		Lateness: w.Lateness.Microseconds(), Late: w.Late == "output",
	}, w.Trigger, nil
}

// customWindow connects a window function to a new operator that buffers the windows of its input.
func (l *logical) customWindow(n *node) {
	o, f := n.operator, n.function
	if len(o.Inputs) != 1 || len(f.Inputs) != 1 {
		l.problem(n.pos, "", "operator %s: a window function requires exactly one input", n.name)
		return
	}
	c, trigger, err := customWindowConfig(o.Window)
	if err != nil {
		l.refused(n, err)
		return
	}
	w := &node{name: windowPrefix + n.name, pos: n.pos, parallelism: n.parallelism, letters: n.letters, done: true}
	c.Function = f.Inputs[0].Columns
	if trigger != "" {
		if c.Trigger = l.trigger(n, trigger); c.Trigger == nil {
			return
		}
		w.modules = []string{n.module.Digest}
	}
	if c.Lateness > 0 {
		if c.Retracting = l.retracting(n); c.Retracting == nil {
			return
		}
		w.modules = []string{n.module.Digest}
	}
	from, ok := l.inputOf(n, o.Inputs[0].From)
	if !ok {
		return
	}
	var key []string
	for _, k := range o.Key {
		key = append(key, k.Value)
	}
	p, err := customwindow.Plan(c, []native.Input{from.input()}, key)
	if err != nil {
		l.refused(n, err)
		return
	}
	if c.Late && slices.ContainsFunc(n.Outputs, func(out native.Stream) bool { return out.Name == "late" }) {
		l.problem(n.pos, "rename the function's output", "operator %s: the window and function %s both define a side output named \"late\"", n.name, f.Name)
	}
	w.inputs = []port{from}
	w.adopt(customwindow.Kind, &p)
	w.derive()
	l.nodes, n.window = append(l.nodes, w), w
	if n.replaced = c.Retracting != nil; n.replaced {
		return
	}
	n.inputs = []port{l.fit(o.Inputs[0].From.Pos, port{node: w}, n, 0)}
	if f.Keyed() {
		n.Key = [][]string{f.Inputs[0].Key}
	}
}

// retracting describes a window function that its window operator calls. It returns nil after it has reported a problem.
func (l *logical) retracting(n *node) *customwindow.RetractingConfig {
	f := n.function
	err := udf.CheckMapper(f)
	if err == nil && n.module.Manifest.Needs(f, abi.CapabilityChangelog) {
		err = errors.New("the function must not emit retractions itself")
	}
	if err != nil {
		l.problem(n.pos, "declare a stateless window function, and keep state in another operator that reads its changelog",
			"function %s cannot be used with allowed_lateness: %v", f.Name, err)
		return nil
	}
	c := &customwindow.RetractingConfig{Config: n.mapperConfig(f)}
	for i := range f.Outputs {
		c.Outputs = append(c.Outputs, customwindow.Output{Name: f.Outputs[i].Name, Columns: f.Outputs[i].Columns})
	}
	return c
}

// trigger finds a trigger in the module of a window function. It returns nil after it has reported a problem.
func (l *logical) trigger(n *node, name string) *customwindow.TriggerConfig {
	f, ok := l.functionOf(n.module, pipelinespec.Text{Value: name, Pos: n.pos})
	if !ok {
		return nil
	}
	err := udf.CheckMapper(f)
	if err == nil && len(f.Outputs) != 1 {
		err = errors.New("the function must have one output")
	}
	if err != nil {
		l.problem(n.pos, "declare the trigger as a map function; the window operator stores the trigger's state", "function %s cannot be a trigger: %v", name, err)
		return nil
	}
	return &customwindow.TriggerConfig{Config: n.mapperConfig(f), Input: f.Inputs[0].Columns, Output: f.Outputs[0].Columns}
}

// mapperConfig configures a function of the node's module with the node's settings.
func (n *node) mapperConfig(f *manifest.Function) udf.Config {
	o := n.operator
	return udf.Config{
		Module: n.module.Digest, Function: f.Name, Config: o.Config,
		CallTimeoutMs: o.CallTimeout.Milliseconds(), MemoryPages: uint32(o.MemoryMiB) * pagesPerMiB,
	}
}

// NameInFile returns the name of an operator in its pipeline file. It is the ID, except for a window operator that
// replaces the operator of its window function.
func NameInFile(o *jobgraph.Operator) string {
	if c := physical.As[customwindow.Config](o); c != nil && c.Retracting != nil {
		return strings.TrimPrefix(o.ID, windowPrefix)
	}
	return o.ID
}

package source

import (
	"time"

	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// WritersRequest asks for the progress of the pipelines that write to a source's topic. The source cannot infer their
// watermarks from the rows; see writerHold.
type WritersRequest struct {
	Namespace string        `json:"namespace"`
	Topic     string        `json:"topic"`
	Pipeline  string        `json:"pipeline"` // the reader's UID
	Source    string        `json:"source"`   // its operator ID
	Time      TimeAttribute `json:"time"`
	// Ends requests Writers.Ends even if the topic has no writers.
	Ends bool `json:"ends,omitempty"`
}

// Writers is the progress of a topic's writers. It applies to a split that has been read up to Ends.
type Writers struct {
	Writers []Writer        `json:"writers,omitempty"`
	Ends    *jetstream.Ends `json:"ends,omitempty"`
	// Age is how long ago the writers were listed.
	Age time.Duration `json:"age,omitempty"`
}

// Writer is the progress of one sink.
type Writer struct {
	// Watermark is element.MinTime unless the sink forwards the reader's time attribute.
	Watermark int64 `json:"watermark"`
	// Advance is the time to which the reader can advance without rows, or element.MinTime.
	Advance int64 `json:"advance"`
	// Behind is how long ago the writer had caught up. It does not hold back the watermark that the reader had then.
	Behind time.Duration `json:"behind"`
	// Busy is set if the writer has a backlog or its watermark advances, so that the reader is not idle.
	Busy bool `json:"busy,omitempty"`
	// NeedsSlots is set if the writer, or a pipeline upstream of it, is waiting to be started.
	NeedsSlots bool `json:"needs_slots,omitempty"`
}

// Advance returns the time to which all writers let the reader advance, or element.MinTime.
func (w *Writers) Advance() int64 {
	if len(w.Writers) == 0 {
		return element.MinTime
	}
	least := element.MaxTime
	for _, one := range w.Writers {
		least = min(least, one.Advance)
	}
	return least
}

// TimeAttribute describes the event time of a source, for comparison with that of another pipeline.
type TimeAttribute struct {
	Column     string `json:"column,omitempty"`
	Expression string `json:"expression,omitempty"` // of a computed column
	// Delay is the watermark delay in microseconds. It is negative unless the delay is constant.
	Delay int64 `json:"delay"`
}

// TimeAttribute returns the source's event time.
func (c *Config) TimeAttribute() TimeAttribute {
	switch d := c.Declared; {
	case d == nil:
		return TimeAttribute{Column: c.EventTime, Delay: c.LatenessMs * 1000}
	case !d.fromRows():
		return TimeAttribute{Delay: -1}
	case d.Time.Op == expr.OpColumn:
		return TimeAttribute{Column: d.Time.Name, Delay: d.delay()}
	default:
		return TimeAttribute{Expression: d.Time.String(), Delay: d.delay()}
	}
}

// delay returns the watermark delay, or -1 if it differs between two arbitrary times or depends on anything else.
func (d *Declared) delay() int64 {
	delayAt := func(micros int64) int64 {
		mark := substitute(d.Watermark, d.Time.String(), expr.Literal(d.Time.Type, expr.Constant{Int: micros}))
		if mark.Op != expr.OpConstant || mark.IsNull() {
			return -1
		}
		return micros - mark.Value.Int
	}
	if delay := delayAt(1_700_000_000e6); delay == delayAt(1_710_003_723e6) {
		return delay
	}
	return -1
}

// substitute returns a copy of n in which value replaces each occurrence of an expression, with constants folded.
func substitute(n *expr.Node, expression string, value *expr.Node) *expr.Node {
	if n.String() == expression {
		return value
	}
	out := *n
	out.Args = nil
	for _, arg := range n.Args {
		out.Args = append(out.Args, substitute(arg, expression, value))
	}
	folded, _ := expr.Fold(&out)
	return folded
}

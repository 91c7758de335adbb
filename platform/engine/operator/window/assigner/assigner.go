// Package assigner is the native operator that assigns rows to windows. It emits a row once per
// window, with the window's start, end and time, which is its last millisecond.
package assigner

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Kind identifies the operator in job graphs.
const Kind = "windows"

// MaxPerRow is the maximum number of windows per row.
const MaxPerRow = 10_000

// The kinds of windows.
const (
	Tumble   = "tumble"
	Hop      = "hop"
	Cumulate = "cumulate"
)

// Config is the operator's configuration in a job graph. Durations are in microseconds.
type Config struct {
	Window string `json:"window"`
	Time   string `json:"time" lineage:"column"` // the column
	Size   int64  `json:"size"`
	Slide  int64  `json:"slide,omitempty"` // of Hop and Cumulate
	Offset int64  `json:"offset,omitempty"`
	// Zone is the time zone in which days start, if the time is an instant.
	Zone string `json:"zone,omitempty"`
	// Names of the columns that are added: start, end, time.
	As [3]string `json:"as" lineage:"result"`
}

// Plan validates a configuration against the input and infers the output.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) > 0 {
		return native.Plan{}, native.Refuse("", "a window assigner requires one input and does not take a key")
	}
	out, _, err := c.build(inputs[0].Schema)
	return native.Plan{Config: c, Output: out}, err
}

// Derive implements native.Deriver.
func (c Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Times = append(out.Times, c.As[2])
}

// Check rejects invalid window durations.
func Check(window string, size, slide int64) error {
	switch {
	case size <= 0 || slide < 0:
		return native.Refuse("", "the window size must be positive")
	case window == Cumulate && (slide == 0 || size%slide != 0):
		return native.Refuse("", "the size of a cumulating window must be a multiple of its step")
	case window == Hop && slide == 0:
		return native.Refuse("", "a sliding window requires a slide interval")
	case window != Tumble && size/slide > MaxPerRow:
		return native.Refuse("use a longer slide", "each row would belong to %d windows (the limit is %d)", size/slide, MaxPerRow)
	}
	return nil
}

func (c *Config) build(in *schema.Schema) (*schema.Schema, int, error) {
	at := in.Index(c.Time)
	switch {
	case at < 0:
		return nil, 0, native.Refuse("", "column %q not found", c.Time)
	case in.Fields[at].Type.Kind != schema.Timestamp && in.Fields[at].Type.Kind != schema.DateTime:
		return nil, 0, native.Refuse("", "column %s has type %s, but a window requires a timestamp", c.Time, in.Fields[at].Type)
	}
	if err := Check(c.Window, c.Size, c.Slide); err != nil {
		return nil, 0, err
	}
	fields := append([]schema.Field{}, in.Fields...)
	for i, name := range c.As {
		t := schema.Of(schema.DateTime)
		if i == 2 {
			t.Kind = in.Fields[at].Type.Kind
		}
		fields = append(fields, schema.Field{Name: name, Type: t})
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, 0, native.Refuse("", "invalid output schema: %v", err)
	}
	return out, at, nil
}

// Operator assigns windows.
type Operator struct {
	operator.Stateless
	config  Config
	ctx     *operator.Context
	time    int
	instant bool
	zone    *time.Location
	out     *batch.Builder
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx, o.Output = ctx, ctx.Output
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	out, at, err := o.config.build(ctx.Inputs[0])
	if err != nil {
		return err
	}
	o.time, o.out = at, batch.NewBuilder(out)
	o.instant = ctx.Inputs[0].Fields[at].Type.Kind == schema.Timestamp
	o.zone, err = timezone.Load(o.config.Zone)
	return err
}

// Process emits each row once per window.
func (o *Operator) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		row := b.Row(i)
		if b.Columns[o.time].Null(row) {
			if err := o.ctx.Refuse("cannot assign the row to a window: its time is null", b, row); err != nil {
				return err
			}
			continue
		}
		at := b.Columns[o.time].IntAt(row)
		if o.instant {
			at = ToLocalTime(at, o.zone)
		}
		var err error
		o.config.Each(at, func(start, end int64) {
			if err != nil {
				return
			}
			o.add(b, row, start, end)
			if o.out.Full() {
				err = o.flush()
			}
		})
		if err != nil {
			return err
		}
	}
	return o.flush()
}

// Each calls visit for the windows of a time, the earliest first.
func (c *Config) Each(at int64, visit func(start, end int64)) {
	switch c.Window {
	case Tumble:
		start := sqlvalue.Floor(at-c.Offset, c.Size) + c.Offset
		visit(start, start+c.Size)
	case Hop:
		last := sqlvalue.Floor(at-c.Offset, c.Slide) + c.Offset
		first := sqlvalue.Floor(last-c.Size+c.Slide-c.Offset, c.Slide) + c.Offset
		for start := first; start <= last; start += c.Slide {
			if start+c.Size > at {
				visit(start, start+c.Size)
			}
		}
	default:
		start := sqlvalue.Floor(at-c.Offset, c.Size) + c.Offset
		for end := start + sqlvalue.Floor(at-start, c.Slide) + c.Slide; end <= start+c.Size; end += c.Slide {
			visit(start, end)
		}
	}
}

func (o *Operator) add(b *batch.Batch, row int, start, end int64) {
	for c := range b.Columns {
		o.out.Column(c).AppendFrom(&b.Columns[c], row)
	}
	n, last := len(b.Columns), end-1000
	if o.instant {
		last = EndInstant(end, o.zone) - 1000
	}
	o.out.Column(n).AppendInt64(start)
	o.out.Column(n + 1).AppendInt64(end)
	o.out.Column(n + 2).AppendInt64(last)
	o.out.EndLike(b, row)
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

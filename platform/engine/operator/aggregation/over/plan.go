package over

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "over"

// The window functions that depend on a row's position. Those that require following rows are available only at the end
// of the input.
const (
	Lag         = "LAG"
	Lead        = "LEAD"
	RowNumber   = "ROW_NUMBER"
	Rank        = "RANK"
	DenseRank   = "DENSE_RANK"
	Ntile       = "NTILE"
	PercentRank = "PERCENT_RANK"
	CumeDist    = "CUME_DIST"
)

// Call is a window function that depends on a row's position.
type Call struct {
	Fn      string       `json:"fn"`
	Column  string       `json:"column,omitempty" lineage:"column"`  // for LAG and LEAD
	Offset  int64        `json:"offset,omitempty"`                   // for LAG and LEAD; for NTILE, the number of buckets
	Default string       `json:"default,omitempty" lineage:"column"` // the column whose value is used if there is no such row
	Type    sqltype.Type `json:"type"`
	As      string       `json:"as" lineage:"result"`
}

// Config is the operator's configuration in a job graph.
type Config struct {
	// Time is the event time column. Rows are processed in its order as the watermark passes them. If it is empty, all
	// rows are buffered until the end of the input and sorted by Order.
	Time  string        `json:"time,omitempty" lineage:"column"`
	Order []ordering.By `json:"order,omitempty"`
	// Closes is the time of the window that the key contains, or empty. The state of a key is deleted when its window
	// ends. Without Time, its rows are processed then, instead of at the end of the input.
	Closes string `json:"closes,omitempty" lineage:"column"`
	// Then orders rows that have the same Time.
	Then []ordering.By `json:"then,omitempty"`
	// Rows selects a ROWS frame. Otherwise it is a RANGE frame, which includes the peers of a row.
	Rows bool `json:"rows,omitempty"`
	// Preceding is the start of the frame, in rows or microseconds before the current row. -1 means unbounded.
	Preceding int64 `json:"preceding"`
	// With bounded input, a frame may extend past the current row (by Following, or to the last row), end before it (a
	// negative Following), or start after it.
	Following int64          `json:"following,omitempty"`
	ToLast    bool           `json:"to_last,omitempty"`
	Skips     int64          `json:"skips,omitempty"`
	Calls     []aggfunc.Call `json:"calls,omitempty"`
	Places    []Call         `json:"places,omitempty"`
	// Live emits results immediately, sorted by Order, and updates them as rows are inserted and retracted.
	Live  bool  `json:"live,omitempty"`
	TTLMs int64 `json:"ttl_ms,omitempty" lineage:"tuning"` // for live results
	// Changes is set if the input is a changelog, whose current rows bound the state.
	Changes bool `json:"changes,omitempty" lineage:"implied"`
}

// waitsForWindow reports whether the rows of a key are processed together when their window ends.
func (c *Config) waitsForWindow() bool { return c.Closes != "" && c.Time == "" }

// limitedByTime reports whether the frame is a period of event time.
func (c *Config) limitedByTime() bool {
	return c.Time != "" && !c.Rows && c.Preceding >= 0 && len(c.Places) == 0
}

// Plan validates a configuration against the input and infers the output: its columns, then the
// results.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || inputs[0].Changelog && !c.Live {
		return native.Plan{}, native.Refuse("", "an OVER window requires one append-only input and a key")
	}
	out, set, err := c.build(inputs[0].Schema)
	if err != nil {
		return native.Plan{}, err
	}
	in := inputs[0].Schema.String()
	if c.Live {
		order, _ := json.Marshal(c.Order) // plain data
		p := native.Plan{Config: c, Output: out, Key: [][]string{key}, State: eventtimebuffer.States(in + " by " + string(order))}
		for i := range p.State {
			if c.TTLMs > 0 {
				p.State[i].TTLMs, p.State[i].TTLOn = c.TTLMs, "write"
			}
		}
		return p, nil
	}
	shape, _ := json.Marshal(c) // plain data
	p := native.Plan{Config: c, Output: out, Key: [][]string{key}, State: append(eventtimebuffer.States(in),
		jobgraph.State{Name: "accumulators", Kind: "aggregating", Form: "framed", Codec: "sql accumulators", Value: string(shape)},
		jobgraph.State{Name: "frame", Kind: "map", Form: "hosted", Codec: "sql rows", Value: in})}
	if set.UsesMaps() {
		p.State = append(p.State, jobgraph.State{Name: "shelves", Kind: "map", Form: "hosted", Codec: "sql shelves", Value: string(shape)})
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	switch out.Changelog = c.Live; {
	case c.Live:
	case c.Time == "" && c.Closes != "":
		out.Times = []string{c.Closes}
	default:
		out.Times = o.Input(0).Times
	}
}

// Aggregates implements aggfunc.Caller.
func (c Config) Aggregates() ([]aggfunc.Call, bool) { return c.Calls, c.Changes }

func (c *Config) build(in *schema.Schema) (*schema.Schema, *aggfunc.Set, error) {
	if c.Live && (c.Time != "" || c.Closes != "") {
		return nil, nil, native.Refuse("", "an OVER window cannot both wait for the watermark and emit updates immediately")
	}
	if c.Time != "" && (c.Following != 0 || c.ToLast || c.Skips != 0) {
		return nil, nil, native.Refuse("", "in streaming mode, a window frame must end at CURRENT ROW")
	}
	set, err := aggfunc.New(c.Calls, in, c.Preceding >= 0)
	if err != nil {
		return nil, nil, err
	}
	fields := append(slices.Clone(in.Fields), set.Results...)
	for _, p := range c.Places {
		t, err := p.Type.Columns()
		if err != nil {
			return nil, nil, native.Refuse("", "%s: %v", p.Fn, err)
		}
		for _, column := range []string{p.Column, p.Default} {
			if column != "" && in.Index(column) < 0 {
				return nil, nil, native.Refuse("", "%s: unknown column %s", p.Fn, column)
			}
		}
		fields = append(fields, schema.Field{Name: p.As, Type: t})
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, nil, native.Refuse("", "invalid output columns: %v", err)
	}
	return out, set, nil
}

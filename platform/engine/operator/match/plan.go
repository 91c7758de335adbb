package match

import (
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "match"

// Limits of a pattern. A partial match that exceeds MaxRows is a row error.
const (
	MaxVariables = 100
	MaxRows      = 100_000
	MaxElements  = 10_000
	// MaxRuns is the maximum number of partial matches of one key that are advanced separately. More of them fail the job.
	MaxRuns = 100_000
)

// Branch is the Variable of an Element that consumes no rows and only has transitions to other elements.
const Branch = -1

// Element is a state of the pattern's automaton: consecutive rows of one variable, or a branch.
type Element struct {
	Variable int `json:"variable"`
	Least    int `json:"least"`
	Most     int `json:"most"` // 0 means unbounded
	// Greedy makes the element consume every row that matches it.
	Greedy bool `json:"greedy,omitempty"`
	// Reluctant prefers the match with fewer rows of the element, if several end at the same row.
	Reluctant bool `json:"reluctant,omitempty"`
	// Next are the successors of a branch, in order of preference. The successor of a variable is the next element. The
	// index after the last element is the end of the pattern.
	Next []int `json:"next,omitempty"`
}

// The kinds of references.
const (
	First     = "first"
	Last      = "last"
	Aggregate = "aggregate"
	// RowTime is the time of the last row, or the last millisecond of Within for a result that is emitted at that time.
	RowTime = "rowtime"
)

// Reference is a value of a pattern variable that conditions and measures use.
type Reference struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"`
	Variable int    `json:"variable"` // -1 means any variable
	Column   string `json:"column,omitempty" lineage:"column"`
	Offset   int    `json:"offset,omitempty"` // counted forward from the first row or backward from the last
	// Call is the aggregate, over the columns of the input.
	Call *aggfunc.Call `json:"call,omitempty"`
}

// The AFTER MATCH SKIP strategies.
const (
	PastLastRow = "past_last_row"
	ToNextRow   = "to_next_row"
	ToFirst     = "to_first"
	ToLast      = "to_last"
)

// Measure is a column of the result.
type Measure struct {
	Name  string     `json:"name" lineage:"result"`
	Value *expr.Node `json:"value"` // over the references
}

// Config is the operator's configuration in a job graph.
type Config struct {
	Time string `json:"time" lineage:"column"`
	// Order sorts rows with equal times. If it is empty, they keep their arrival order.
	Order      []ordering.By `json:"order,omitempty"`
	Pattern    []Element     `json:"pattern"`
	References []Reference   `json:"references"`
	// Defines are the conditions of the variables, over the references. A nil condition matches every row.
	Defines  []*expr.Node `json:"defines"`
	Measures []Measure    `json:"measures"`
	Skip     string       `json:"skip"`
	SkipTo   int          `json:"skip_to,omitempty"` // a variable
	Within   int64        `json:"within,omitempty"`  // in microseconds; 0 means no limit
	Hidden   int          `json:"hidden,omitempty"`  // key columns that are not part of the output
	// Absent is a variable that no row may match between the end of the pattern and the end of Within.
	Absent *int `json:"absent,omitempty"`
	// Timeouts also emits partial matches for which Within has elapsed.
	Timeouts bool `json:"timeouts,omitempty"`
}

// timesOut reports whether results are emitted when Within elapses.
func (c *Config) timesOut() bool { return c.Absent != nil || c.Timeouts }

// earliestWins reports whether a match rules out all other runs, and no run can time out.
func (c *Config) earliestWins() bool { return c.Skip == PastLastRow && c.Within == 0 }

// Plan validates a configuration against the input and infers the output: the key, then the
// measures.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || inputs[0].Changelog || len(c.Pattern) == 0 {
		return native.Plan{}, native.Refuse("", "MATCH_RECOGNIZE requires one append-only input and a key")
	}
	out, refs, err := c.build(inputs[0].Schema, key)
	if err != nil {
		return native.Plan{}, err
	}
	if _, err := ordering.New(c.Order, inputs[0].Schema); err != nil {
		return native.Plan{}, err
	}
	if _, err := c.compile(refs); err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	parts := []any{c.Pattern, c.Defines}
	if c.timesOut() {
		parts = append(parts, c.Absent, c.Timeouts, c.Within)
	}
	shape, _ := json.Marshal(parts) // plain data
	in := inputs[0].Schema.String()
	return native.Plan{Config: c, Output: out, Key: [][]string{key}, State: append(eventtimebuffer.States(in),
		jobgraph.State{Name: "rows", Kind: "map", Form: "hosted", Codec: "sql rows", Value: in},
		jobgraph.State{Name: "runs", Kind: "value", Form: "framed", Codec: "pattern runs", Value: string(shape)},
	)}, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = false
	for _, r := range c.References {
		if r.Kind != RowTime && (r.Kind != Last || r.Variable >= 0 || r.Offset != 0 || r.Column != c.Time) {
			continue // not the time of the last row
		}
		for _, m := range c.Measures {
			if native.PreservedColumn(m.Value) == r.Name {
				out.Times = append(out.Times, m.Name)
			}
		}
	}
}

func (c *Config) build(in *schema.Schema, key []string) (out, refs *schema.Schema, err error) {
	fields := []schema.Field{{Name: "\x00", Type: schema.Of(schema.Bool)}} // a schema requires a column
	for _, r := range c.References {
		var t schema.Type
		if r.Kind == Aggregate {
			if t, err = r.Call.Type.Columns(); err != nil {
				return nil, nil, native.Refuse("", "%s: %v", r.Call.Fn, err)
			}
		} else {
			at := in.Index(r.Column)
			if at < 0 {
				return nil, nil, native.Refuse("", "unknown column %s", r.Column)
			}
			t = in.Fields[at].Type
		}
		t.Nullable = true
		fields = append(fields, schema.Field{Name: r.Name, Type: t})
	}
	if refs, err = schema.New(fields...); err != nil {
		return nil, nil, err
	}
	fields = nil
	for _, k := range key[c.Hidden:] {
		fields = append(fields, in.Fields[in.Index(k)])
	}
	for _, m := range c.Measures {
		t, err := m.Value.Type.Columns()
		if err != nil {
			return nil, nil, native.Refuse("", "%s: %v", m.Name, err)
		}
		fields = append(fields, schema.Field{Name: m.Name, Type: t})
	}
	if out, err = schema.New(fields...); err != nil {
		return nil, nil, native.Refuse("", "invalid output columns: %v", err)
	}
	return out, refs, nil
}

// compiled holds the compiled expressions of a pattern.
type compiled struct {
	program  *expr.Program
	defines  []int // by variable; -1 if every row matches
	measures []int
}

func (c *Config) compile(refs *schema.Schema) (*compiled, error) {
	out := &compiled{program: expr.NewProgram(refs)}
	for _, d := range c.Defines {
		at := -1
		if d != nil {
			var err error
			if at, err = out.program.Add(d); err != nil {
				return nil, err
			}
		}
		out.defines = append(out.defines, at)
	}
	for _, m := range c.Measures {
		at, err := out.program.Add(m.Value)
		if err != nil {
			return nil, err
		}
		out.measures = append(out.measures, at)
	}
	return out, nil
}

package equijoin

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "equijoin"

// The join types.
const (
	Inner = "inner"
	Left  = "left"
	Right = "right"
	Full  = "full"
	Semi  = "semi" // left rows that have a partner, once each
	Anti  = "anti" // left rows that have no partner
)

const sides = 2

var sideNames = [sides]string{"left", "right"}

// Config is the operator's configuration in a job graph.
type Config struct {
	Join string `json:"join"`
	// RightKey are the key columns of the right input, in the order of the left ones.
	RightKey []string `json:"right_key" lineage:"rightkey"`
	// RightPrefix is prepended to the names of the right columns.
	RightPrefix string `json:"right_prefix,omitempty" lineage:"prefix"`
	// NullsMatch lists the indexes of the key columns in which NULL equals NULL.
	NullsMatch []int `json:"nulls_match,omitempty" lineage:"keypositions"`
	// Condition refers to the left columns followed by the right columns.
	Condition *expr.Node    `json:"condition,omitempty"`
	Changes   [sides]bool   `json:"changes"`
	TTLMs     [sides]int64  `json:"ttl_ms,omitzero" lineage:"tuning"`
	Closes    [sides]string `json:"closes,omitzero" lineage:"column"` // the window time columns of a window join
	// DistinctPartners makes a semi or anti join count equal right rows as one partner. A duplicate then does not
	// visit all left rows of its key.
	DistinctPartners bool `json:"distinct_partners,omitempty"`
	// StampsRows makes a row expire by its own age, even if the updates of its number of matches renew its state entry.
	StampsRows bool `json:"stamps_rows,omitempty" lineage:"tuning"`
	// JoinsTable is set if only one input has a TTL, which then limits how long a result can be retracted.
	JoinsTable bool `json:"joins_table,omitempty" lineage:"tuning"`
	// Ordered selects the inner join of a pipeline file, which has no condition. Pairs follow the order in which their rows
	// have arrived, and keep event times and row kinds. The right key is not part of the output.
	Ordered bool `json:"ordered,omitempty"`
}

// Plan validates a configuration against the inputs and infers the output: the left columns, then
// the right columns except for Semi and Anti.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != sides || len(key) == 0 || len(key) != len(c.RightKey) {
		return native.Plan{}, native.Refuse("", "a join requires two inputs with the same number of key columns")
	}
	c.Changes = [sides]bool{inputs[0].Changelog, inputs[1].Changelog}
	pair, out, err := c.schemas(inputs[0].Schema, inputs[1].Schema)
	if err != nil {
		return native.Plan{}, err
	}
	if c.Condition != nil {
		if _, err := expr.NewProgram(pair).Add(c.Condition); err != nil {
			return native.Plan{}, native.Refuse("", "%v", err)
		}
	}
	p := native.Plan{Config: c, Output: out, Key: [][]string{key, c.RightKey}}
	for i, name := range sideNames {
		st := jobgraph.State{Name: name, Kind: "map", Form: "hosted", Codec: "sql join rows", Value: inputs[i].Schema.String()}
		if c.Ordered {
			st.Codec, st.Value = withTimes, ""
			if stored, err := schema.New(c.emitted(i, inputs[i].Schema)...); err == nil { // the right input can consist of its key
				st.Value = stored.String()
			}
		} else if c.appends() {
			st.Codec = inOrder
		}
		if c.TTLMs[i] > 0 {
			st.TTLMs, st.TTLOn = c.TTLMs[i], "write"
		}
		p.State = append(p.State, st)
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(o *native.Operator, out *native.Stream) {
	out.Changelog = c.changes()
	if c.Closes[0] != "" {
		out.Times = []string{c.Closes[0], c.RightPrefix + c.Closes[1]}
	}
	limited := min(c.TTLMs[0], c.TTLMs[1]) > 0
	for side, ttl := range c.TTLMs { // a retraction of the expiring input always finds its match in the other
		in := o.Input(side)
		limited = limited || c.JoinsTable && ttl > 0 && (!in.Changelog || in.RetractionMs > 0 && in.RetractionMs <= ttl)
	}
	if limited && !c.retractsExpiredRows() {
		out.RetractionMs = max(c.TTLMs[0], c.TTLMs[1])
	}
}

// retractsExpiredRows reports whether the join can pass on the retraction of a row that has expired from its state.
func (c *Config) retractsExpiredRows() bool {
	switch c.Join {
	case Inner:
		return false
	case Left, Semi, Anti:
		return c.Changes[0]
	}
	return c.Changes[0] || c.Changes[1]
}

// changes reports whether the output can contain retractions.
func (c *Config) changes() bool {
	return c.Closes[0] == "" && (c.Join != Inner || c.Changes[0] || c.Changes[1])
}

// keeps reports whether unmatched rows of a side are part of the result.
func (c *Config) keeps(side int) bool {
	return slices.Contains([]string{Full, [sides]string{Left, Right}[side]}, c.Join) || side == 0 && c.Join == Anti
}

func (c *Config) leftOnly() bool { return c.Join == Semi || c.Join == Anti }

// Pair returns the columns that the join condition can reference.
func (c *Config) Pair(l, r *schema.Schema) (*schema.Schema, error) {
	pair, _, err := c.schemas(l, r)
	return pair, err
}

// schemas returns the columns that the condition can reference, and the output columns.
func (c *Config) schemas(l, r *schema.Schema) (pair, out *schema.Schema, err error) {
	if !slices.Contains([]string{Inner, Left, Right, Full, Semi, Anti}, c.Join) {
		return nil, nil, native.Refuse("upgrade Weir", "unknown join type %q", c.Join)
	}
	var fields []schema.Field
	for side, s := range [sides]*schema.Schema{l, r} {
		for _, f := range c.emitted(side, s) {
			if side == 1 {
				f.Name = c.RightPrefix + f.Name
			}
			f.Type.Nullable = f.Type.Nullable || !c.leftOnly() && c.keeps(1-side)
			fields = append(fields, f)
		}
	}
	if pair, err = schema.New(fields...); err != nil {
		return nil, nil, native.Refuse("set 'right_prefix', for example to 'right_'", "cannot combine the columns of both inputs: %v", err)
	}
	if c.leftOnly() {
		return pair, l, nil
	}
	return pair, pair, nil
}

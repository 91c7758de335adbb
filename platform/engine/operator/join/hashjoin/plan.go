package hashjoin

import (
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "hash_join"

// The inputs.
const (
	left = iota
	right
	sides
)

// Config is the operator's configuration in a job graph. The fields have the same meaning as in equijoin.Config.
type Config struct {
	Join       string     `json:"join"`
	RightKey   []string   `json:"right_key" lineage:"rightkey"`
	NullsMatch []int      `json:"nulls_match,omitempty" lineage:"keypositions"`
	Condition  *expr.Node `json:"condition,omitempty"`
}

// Plan validates a configuration against the inputs and infers the output: the left columns, then the right columns
// except for semi and anti joins.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	p, err := equijoin.Plan(equijoin.Config{Join: c.Join, RightKey: c.RightKey, NullsMatch: c.NullsMatch, Condition: c.Condition}, inputs, key)
	if err != nil {
		return native.Plan{}, err
	}
	p.Config, p.State = c, nil
	for side, name := range [sides]string{"left", "right"} {
		in := inputs[side]
		if in.Changelog {
			return native.Plan{}, native.Refuse("", "a hash join requires append-only inputs")
		}
		if _, err := batch.NewKeyer(in.Schema, p.Key[side]); err != nil {
			return native.Plan{}, native.Refuse("", "%v", err)
		}
		p.State = append(p.State, jobgraph.State{Name: name, Kind: "list", Form: "hosted", Codec: "column blocks", Value: in.Schema.String()})
	}
	return p, nil
}

// Derive implements native.Deriver.
func (Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog = false
}

// emitsPairs reports whether the result contains the columns of both sides.
func (c *Config) emitsPairs() bool { return c.Join != equijoin.Semi && c.Join != equijoin.Anti }

// emitsAlone reports whether rows of a side are emitted without a partner. That requires tracking their matches.
func (c *Config) emitsAlone(side int) bool {
	if side == left {
		return c.Join != equijoin.Inner && c.Join != equijoin.Right
	}
	return c.Join == equijoin.Right || c.Join == equijoin.Full
}

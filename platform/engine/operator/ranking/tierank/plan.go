// Package tierank is the native operator for a top-N query with RANK or DENSE_RANK. Rows that sort equally are peers: they
// have the same rank, and enter and leave the result together. The output is a changelog.
package tierank

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind identifies the operator in job graphs.
const Kind = "tie_rank"

// Config is the operator's configuration in a job graph.
type Config struct {
	Order []ordering.By `json:"order"`
	Dense bool          `json:"dense,omitempty"` // DENSE_RANK instead of RANK
	// First and Last are the selected ranks, from 1.
	First  int64  `json:"first,omitempty"`
	Last   int64  `json:"last"`
	Number string `json:"number,omitempty" lineage:"result"` // the column with the rank, or empty
	// Changes is set if the input contains retractions. The rows after the last rank are then stored as well.
	Changes bool  `json:"changes,omitempty"`
	TTLMs   int64 `json:"ttl_ms,omitempty" lineage:"tuning"`
}

// The states of a key:
//
//	peers: | sort key |                      -> | number of rows 8 |
//	rows:  | sort key | digest of the row 16 | -> | count 8 | packed row |
const (
	peersState state.ID = iota
	rowsState
)

const (
	digestBytes = 16
	countBytes  = 8
)

// Plan validates a configuration against the input. The output has the columns of the input, followed by the rank.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || len(c.Order) == 0 || c.Last < 1 {
		return native.Plan{}, native.Refuse("", "a top-N operator with ties requires one input, a key, a sort order and a last rank")
	}
	in := inputs[0].Schema
	if _, err := ordering.New(c.Order, in); err != nil {
		return native.Plan{}, err
	}
	out, err := native.Numbered(in, c.Number)
	if err != nil {
		return native.Plan{}, err
	}
	c.First, c.Changes = max(c.First, 1), inputs[0].Changelog
	order, _ := json.Marshal(c.Order) // plain data
	p := native.Plan{Config: c, Output: out, Key: [][]string{key}}
	for _, name := range []string{"peers", "rows"} {
		s := jobgraph.State{Name: name, Kind: "map", Form: "hosted", Codec: "sql tied " + name, Value: in.String() + " by " + string(order)}
		if c.TTLMs > 0 {
			s.TTLMs, s.TTLOn = c.TTLMs, "write"
		}
		p.State = append(p.State, s)
	}
	return p, nil
}

// Derive implements native.Deriver.
func (c Config) Derive(_ *native.Operator, out *native.Stream) {
	out.Changelog, out.RetractionMs = true, c.TTLMs
}

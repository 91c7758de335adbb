package registry

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/ranking/tierank"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// StateBound names what limits the size of an operator's state.
type StateBound string

// The bounds, from the tightest.
const (
	ByWatermark StateBound = "watermark"      // state is deleted when the watermark passes it
	ByTTL       StateBound = "TTL"            // state expires
	ByKeys      StateBound = "number of keys" // each key has a limited amount of state
	ByInput     StateBound = "input size"     // the operator stores the rows of a bounded input, or the current rows of a changelog
	Unbounded   StateBound = "nothing"
)

// StateBoundOf returns what bounds the keyed state of an operator, or an empty string if it has none.
func StateBoundOf(o *jobgraph.Operator) StateBound {
	if len(o.State) == 0 {
		return ""
	}
	if bound := Of(o.Kind).bound; bound != nil {
		return bound(o)
	}
	return declaredBound(o)
}

func queueBound(o *jobgraph.Operator) StateBound {
	if rowqueue.IsChangelog(o.State) {
		return ByInput
	}
	return ByKeys
}

// declaredBound assumes that a value has a limited size, and that a list or a map does not.
func declaredBound(o *jobgraph.Operator) StateBound {
	bound := ByTTL
	for i := range o.State {
		switch s := &o.State[i]; {
		case s.TTLMs > 0 || s.Kind == "timers":
		case s.Kind == "list" || s.Kind == "map":
			return Unbounded
		default:
			bound = ByKeys
		}
	}
	return bound
}

func always(bound StateBound) func(*jobgraph.Operator) StateBound {
	return func(*jobgraph.Operator) StateBound { return bound }
}

// configured adapts a function of the configuration, which applies unless the state has a TTL.
func configured[C any](bound func(*C) StateBound) func(*jobgraph.Operator) StateBound {
	return func(o *jobgraph.Operator) StateBound {
		if declaredBound(o) == ByTTL {
			return ByTTL
		}
		var c C
		_ = json.Unmarshal(o.Config, &c) // the planner has validated it
		return bound(&c)
	}
}

// storedRows is the bound of an operator that stores all its input.
func storedRows(finite bool) StateBound {
	if finite {
		return ByInput
	}
	return Unbounded
}

func joinBound(c *equijoin.Config) StateBound {
	if c.Closes[0] != "" {
		return ByWatermark
	}
	return storedRows((c.Changes[0] || c.TTLMs[0] > 0) && (c.Changes[1] || c.TTLMs[1] > 0))
}

func temporalJoinBound(c *temporal.Config) StateBound {
	if c.Changes { // all versions are kept
		return Unbounded
	}
	return ByKeys
}

func groupBound(c *groupagg.Config) StateBound {
	storesValues := slices.ContainsFunc(c.Calls, func(call aggfunc.Call) bool {
		if call.Fn == "MIN" || call.Fn == "MAX" || call.Fn == "FIRST_VALUE" || call.Fn == "LAST_VALUE" {
			return c.Changes
		}
		return call.Distinct || slices.Contains([]string{"LISTAGG", "ARRAY_AGG", "COLLECT", "PERCENTILE"}, call.Fn)
	})
	switch {
	case c.Closes != "":
		return ByWatermark
	case storesValues:
		return storedRows(c.Changes || c.AtEnd)
	}
	return ByKeys
}

func rankBound(c *rank.Config) StateBound {
	switch {
	case c.Closes != "":
		return ByWatermark
	case c.Last > 0 && !c.Changes:
		return ByKeys
	}
	return storedRows(c.Changes || c.AtEnd)
}

func tieRankBound(c *tierank.Config) StateBound {
	if c.Changes {
		return ByInput
	}
	return ByKeys
}

func overBound(c *over.Config) StateBound {
	switch {
	case c.Closes != "":
		return ByWatermark
	case c.Time == "":
		return storedRows(!c.Live || c.Changes)
	case !c.Rows && c.Preceding >= 0 || len(c.Calls)+len(c.Places) == 0:
		return ByWatermark
	}
	return ByKeys
}

func matchBound(c *match.Config) StateBound {
	if c.Within > 0 {
		return ByWatermark
	}
	return Unbounded
}

func customWindowBound(c *customwindow.Config) StateBound {
	if c.Window == customwindow.Count || c.Window == customwindow.Global {
		return ByKeys
	}
	return ByWatermark
}

func viewBound(c *view.Config) StateBound {
	if c.Counted {
		return Unbounded
	}
	return ByKeys
}

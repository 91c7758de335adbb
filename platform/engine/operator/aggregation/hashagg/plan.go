package hashagg

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
)

// Kind identifies the final aggregation in job graphs. Its configuration is a groupagg.Config with AtEnd.
const Kind = "hash_aggregate"

// Plan validates a configuration against the input and infers the output: the key, then the results.
func Plan(c groupagg.Config, inputs []native.Input, key []string) (native.Plan, error) {
	p, err := groupagg.Plan(c, inputs, key)
	if err != nil {
		return native.Plan{}, err
	}
	if c.Changes || inputs[0].Changelog || !c.AtEnd || !Supports(c.Calls) {
		return native.Plan{}, native.Refuse("", "a hash aggregation supports only bounded, append-only input and built-in aggregate functions")
	}
	if _, err := batch.NewKeyer(inputs[0].Schema, key); err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	return p, nil
}

// Supports reports whether the operator can compute the calls.
func Supports(calls []aggfunc.Call) bool {
	return !slices.ContainsFunc(calls, func(c aggfunc.Call) bool { return c.Outside() })
}

// Mergeable reports whether the calls can be computed in two phases: their accumulators have a fixed size and do not
// depend on the order of rows.
func Mergeable(calls []aggfunc.Call) bool {
	return Supports(calls) && !slices.ContainsFunc(calls, func(c aggfunc.Call) bool {
		switch {
		case c.Fn == "MIN" || c.Fn == "MAX":
			t, err := c.Type.Columns()
			return err != nil || !t.Kind.Keyable() || t.Kind.VarLen()
		case c.Fn == "COUNT" || c.Fn == "SUM" || c.Fn == "AVG" || aggfunc.IsVariance(c.Fn):
			return c.Distinct
		}
		return true
	})
}

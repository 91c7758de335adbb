package aggregate

import (
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Translate implements native.Translator.
func (c Config) Translate(_ []native.Input, out *schema.Schema) (string, any, error) {
	to := groupagg.Config{Running: &groupagg.Running{PerRow: c.Per == PerRow, Appends: c.Emit == Updates}}
	results := out.Fields[len(out.Fields)-len(c.Aggregates):]
	for i, a := range c.Aggregates {
		t, err := sqltype.FromColumn(results[i].Type)
		if err != nil {
			return "", nil, err
		}
		to.Calls = append(to.Calls, aggfunc.Call{Fn: strings.ToUpper(a.Fn), Column: a.Column, Type: t, As: a.As, Precise: a.Fn == Avg, Strict: true})
	}
	return groupagg.Kind, to, nil
}

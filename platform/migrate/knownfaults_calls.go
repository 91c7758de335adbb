package migrate

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// hasCall reports whether any expression of the operator has a node that matches.
func (o operator) hasCall(matches func(*expr.Node) bool) (found bool) {
	config, _ := decodeJSON(o.Stored.Config) // upgradeFields has encoded it
	walkObjects(config, func(object map[string]any) bool {
		if object["op"] == nil {
			return true
		}
		var root expr.Node
		if b, err := json.Marshal(object); err != nil || json.Unmarshal(b, &root) != nil {
			return true
		}
		found = found || containsCall(&root, matches)
		return false
	})
	return found
}

func containsCall(root *expr.Node, matches func(*expr.Node) bool) (found bool) {
	root.Walk(func(n *expr.Node) { found = found || n.Op == expr.OpCall && matches(n) })
	return found
}

// retracts returns a test for an operator that evaluates a matching call again to retract its result.
func retracts(matches func(*expr.Node) bool) func(operator) bool {
	return func(o operator) bool {
		if !slices.ContainsFunc(o.Inputs, func(in native.Stream) bool { return in.Changelog }) {
			return false
		}
		if c, ok := o.Config.(calc.Config); ok && !containsCall(c.Where, matches) && !o.retractsByValue() {
			return false
		}
		return o.hasCall(matches)
	}
}

// correctedPattern matches the parts of a regular expression that have treated line terminators or Unicode classes differently.
var correctedPattern = lazyregexp.New(`(^|[^\\])[.$]|\\[bsSvpP]|\(\?U`)

// changedAfterVersion1 matches the calls whose results for ordinary arguments have changed in 0.3.
func changedAfterVersion1(n *expr.Node) bool {
	switch n.Name {
	case "PRINTF", "REGEXP_EXTRACT_ALL", "CONVERT_TZ":
		return true
	case "REGEXP", "REGEXP_EXTRACT", "REGEXP_REPLACE", "REGEXP_COUNT", "REGEXP_INSTR", "REGEXP_SUBSTR":
		return len(n.Args) > 1 && (n.Args[1].Op != expr.OpConstant || correctedPattern.MatchString(n.Args[1].Value.Text))
	case "TIMESTAMPDIFF": // if it is negative
		return slices.Contains([]string{"MONTH", "QUARTER", "YEAR"}, n.Args[0].Value.Text)
	case "TO_DATE", "TO_TIMESTAMP", "UNIX_TIMESTAMP", "TO_TIMESTAMP_LTZ": // with a pattern
		return len(n.Args) > 1 && n.Args[1].Type.Kind.Text()
	}
	return false
}

// losesPrecision matches the calls that may have a cast which the planner has added, and which cuts off a part of the value.
func losesPrecision(n *expr.Node) bool {
	castOf := func(arg int, from func(sqltype.Kind) bool) bool {
		return arg < len(n.Args) && n.Args[arg].IsCast() && from(n.Args[arg].Args[0].Type.Kind)
	}
	switch n.Name {
	case "ARRAY_CONTAINS", "ARRAY_POSITION", "ARRAY_REMOVE", "ARRAY_APPEND", "ARRAY_PREPEND", "ITEM":
		last := n.Args[len(n.Args)-1]
		return last.IsCast() || last.Type.Kind == sqltype.Char && n.Name != "ITEM"
	case "TO_TIMESTAMP_LTZ":
		return castOf(0, sqltype.Kind.Approximate)
	case "=", "<>", "<", "<=", ">", ">=":
		return slices.ContainsFunc(n.Args, func(arg *expr.Node) bool {
			return arg.IsCast() && arg.Type.Kind == sqltype.Decimal && arg.Type.Scale < arg.Args[0].Type.Scale
		})
	}
	return n.IsCast() && n.Type.Kind == sqltype.Time
}

func ignoresSeparator(o operator) bool {
	return o.Kind == over.Kind && slices.ContainsFunc(o.calls(), func(c aggfunc.Call) bool { return c.Fn == "LISTAGG" })
}

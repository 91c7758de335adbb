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
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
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

// correctedTimePattern matches the fields that FROM_UNIXTIME has formatted differently.
var correctedTimePattern = lazyregexp.New(`u|MMMMM|EEEEE|aa`)

// maxExactScale is the greatest scale at which the intermediate result of a decimal operation has room for realistic values.
const maxExactScale = 18

// changedAfterVersion1 matches the calls whose results have changed in 0.3.
func changedAfterVersion1(n *expr.Node) bool {
	has := func(arg int, matches func(sqltype.Kind) bool) bool {
		return arg < len(n.Args) && n.Args[arg].Type.Contains(matches)
	}
	mayMatch := func(arg int, pattern *lazyregexp.Regexp) bool {
		return arg < len(n.Args) && (n.Args[arg].Op != expr.OpConstant || pattern.MatchString(n.Args[arg].Value.Text))
	}
	local := n.Zone != "" && !timezone.IsUTC(n.Zone)
	switch n.Name {
	case "PRINTF", "REGEXP_EXTRACT_ALL", "CONVERT_TZ", "TO_TIMESTAMP_LTZ", "FROM_BASE64", "URL_DECODE":
		return true
	case "REGEXP", "REGEXP_EXTRACT", "REGEXP_REPLACE", "REGEXP_COUNT", "REGEXP_INSTR", "REGEXP_SUBSTR":
		return mayMatch(1, correctedPattern)
	case "FROM_UNIXTIME":
		return mayMatch(1, correctedTimePattern)
	case "TO_DATE", "TO_TIMESTAMP", "UNIX_TIMESTAMP": // with a pattern
		return has(1, sqltype.Kind.Text)
	case "TIMESTAMPDIFF": // if it is negative, overflows, or spans a change of the offset
		return local || !slices.Contains([]string{"WEEK", "DAY", "HOUR", "MINUTE", "SECOND"}, n.Args[0].Value.Text)
	case "FLOOR", "CEIL": // in a repeated hour
		return local
	case "*":
		return n.Type.Kind == sqltype.Decimal && n.Args[0].Type.Scale+n.Args[1].Type.Scale > maxExactScale
	case "/":
		return n.Type.Kind == sqltype.Decimal && n.Type.Scale+n.Args[1].Type.Scale > maxExactScale
	case "=", "<>":
		return has(0, sqltype.Kind.HasEntries)
	case "IS DISTINCT FROM", "IS NOT DISTINCT FROM":
		return has(0, sqltype.Kind.HasEntries) || has(0, sqltype.Kind.Approximate)
	case "IFNULL":
		return has(0, sqltype.Kind.Numeric) && n.Args[0].Type.Kind != n.Args[1].Type.Kind
	}
	return n.IsCast() && n.Type.Kind.Text() && (has(0, sqltype.Kind.Blob) || local && has(0, sqltype.Kind.Nested))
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

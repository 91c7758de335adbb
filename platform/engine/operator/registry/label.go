package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/ordering"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxLabelLength is the number of characters after which a label is truncated.
const maxLabelLength = 80

// UnusedColumn names the NULL with which the planner replaces a column that an edit has removed. An aggregate call that
// is filtered by it is no longer part of the query.
const UnusedColumn = "$unused"

// labelParts contains the configuration fields of all operators that appear in labels.
type labelParts struct {
	Name     string          `json:"name"`
	Function string          `json:"function"`
	Join     string          `json:"join"`
	Model    string          `json:"model"`
	Window   string          `json:"window"`
	Calls    []aggfunc.Call  `json:"calls"`
	Places   []aggfunc.Call  `json:"places"`
	Order    []ordering.By   `json:"order"`
	Last     int64           `json:"last"`
	Hidden   int             `json:"hidden"`
	Where    json.RawMessage `json:"where"`

	operator *jobgraph.Operator
	by       string // the key, such as " by city"
}

// Label describes an operator by its configuration, for example "aggregation by city: SUM(amount)".
func Label(o *jobgraph.Operator) string {
	p := &labelParts{operator: o}
	_ = json.Unmarshal(o.Config, p) // the fields that fit are enough
	if len(o.Key) > 0 && len(o.Key[0]) > p.Hidden && !slices.Equal(o.Key[0], []string{constantKey}) {
		p.by = " by " + strings.Join(o.Key[0][p.Hidden:], ", ")
	}
	d := Of(o.Kind)
	if d.label == nil {
		return TruncateLabel(d.Description + p.by)
	}
	return TruncateLabel(d.label(p))
}

// TruncateLabel shortens a text to the maximum length of a label.
func TruncateLabel(text string) string {
	if r := []rune(text); len(r) > maxLabelLength {
		return string(r[:maxLabelLength-1]) + "…"
	}
	return text
}

// template returns a label in which each name in braces stands for a part.
func template(text string) func(*labelParts) string {
	return func(p *labelParts) string {
		return strings.NewReplacer(
			"{name}", p.Name, "{function}", p.Function, "{join}", p.Join, "{model}", p.Model, "{window}", strings.ToUpper(p.Window),
			"{by}", p.by, "{on}", joinLabel(p.operator.Key), "{calls}", callsLabel(slices.Concat(p.Calls, p.Places)),
		).Replace(text)
	}
}

func calcLabel(p *labelParts) string {
	if p.Where != nil {
		return "filter"
	}
	return "projection"
}

func awaitCalcLabel(p *labelParts) string {
	var c udf.AwaitCalcConfig
	_ = json.Unmarshal(p.operator.Config, &c) // the planner has validated it
	return "calls to " + strings.Join(c.AwaitingFunctions(), ", ")
}

func rankLabel(p *labelParts) string {
	switch {
	case len(p.Order) == 0 && p.Last == 1:
		return "deduplication" + p.by
	case p.Last > 0:
		return fmt.Sprintf("top %d%s", p.Last, p.by)
	}
	return "ranking" + p.by
}

func callsLabel(calls []aggfunc.Call) string {
	var parts []string
	for i := range calls {
		c := &calls[i]
		argument := cmp.Or(c.Column, "*")
		if c.Distinct {
			argument = "DISTINCT " + argument
		}
		if c.Filter != UnusedColumn {
			parts = append(parts, cmp.Or(c.Function, c.Fn)+"("+argument+")")
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return ": " + strings.Join(parts, ", ")
}

// The SQL compiler adds constant columns with these names to inputs without a key.
const constantKey, constantRightKey = "all", "every"

// renamedSuffix is what the compiler appends to a column of a join's right input if the left input has the same name.
var renamedSuffix = lazyregexp.New(`_2$`)

func joinLabel(keys [][]string) string {
	if len(keys) != 2 || len(keys[0]) != len(keys[1]) {
		return ""
	}
	if slices.Equal(keys[0], []string{constantKey}) && strings.HasPrefix(keys[1][0], constantRightKey) {
		return " without an equality condition"
	}
	var pairs []string
	for i := range keys[0] {
		pairs = append(pairs, keys[0][i]+" = "+renamedSuffix.ReplaceAllString(keys[1][i], ""))
	}
	return " on " + strings.Join(pairs, " AND ")
}

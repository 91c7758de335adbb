package planner

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/calc"
	"github.com/weirstream/weir/platform/engine/operator/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/ordering"
	"github.com/weirstream/weir/platform/engine/operator/over"
	"github.com/weirstream/weir/platform/engine/operator/predict"
	"github.com/weirstream/weir/platform/engine/operator/rank"
	"github.com/weirstream/weir/platform/engine/operator/recursive"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/repeat"
	"github.com/weirstream/weir/platform/engine/operator/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/engine/operator/union"
	"github.com/weirstream/weir/platform/engine/operator/unnest"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// maxLabelLength is the number of characters after which a label is truncated.
const maxLabelLength = 80

// Label describes an operator of a SQL pipeline for users, for example "GROUP BY city: SUM(amount)". It is empty for
// other operators, whose IDs were chosen by users.
func Label(o *jobgraph.Operator) string {
	if o.Label != "" {
		return o.Label
	}
	if d, _ := registry.Lookup(o.Kind); d.Origin != registry.SQL || !IsGeneratedID(o.ID) {
		return ""
	}
	return label(o)
}

// generatedID matches the IDs that the SQL compiler and the planner assign.
var generatedID = regexp.MustCompile(`_[0-9a-f]{10}($|\.)|^(table|key|before|last)\.`)

// IsGeneratedID reports whether an operator ID was assigned by Weir, and therefore means nothing to users.
func IsGeneratedID(id string) bool { return generatedID.MatchString(id) }

// Title returns the label of an operator with its line of SQL, or its ID if it has no label.
func Title(o *jobgraph.Operator) string {
	labeled := *o
	labeled.Label = Label(o)
	return labeled.Title()
}

// labelConfig contains the configuration fields of all operators that appear in labels.
type labelConfig struct {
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
}

// plainLabels names the operators whose description in the registry is a sentence.
var plainLabels = map[string]string{
	assigner.Kind:     "window assignment",
	boundedtable.Kind: "join with a bounded table",
	externalsort.Kind: "sort",
	repeat.Kind:       "row repetition",
	union.Kind:        "UNION ALL",
	unnest.Kind:       "UNNEST",
}

func label(o *jobgraph.Operator) string {
	var c labelConfig
	_ = json.Unmarshal(o.Config, &c) // the fields that fit are enough
	by := ""
	if len(o.Key) > 0 && len(o.Key[0]) > c.Hidden && !slices.Equal(o.Key[0], []string{constantKey}) {
		by = " by " + strings.Join(o.Key[0][c.Hidden:], ", ")
	}
	var text string
	switch o.Kind {
	case view.Kind:
		text = "view " + c.Name
	case udf.AwaitCalcKind:
		var awaiting udf.AwaitCalcConfig
		_ = json.Unmarshal(o.Config, &awaiting)
		text = "calls to " + strings.Join(awaiting.AwaitingFunctions(), ", ")
	case calc.Kind, udf.CalcKind:
		if text = "projection"; c.Where != nil {
			text = "filter"
		}
	case udf.Kind:
		text = "function " + c.Function + by
	case groupagg.Kind, hashagg.Kind:
		text = "aggregation" + by + callsLabel(c.Calls)
	case windowagg.Kind:
		text = strings.ToUpper(c.Window) + " window aggregation" + by + callsLabel(c.Calls)
	case sessionagg.Kind:
		text = "SESSION window aggregation" + by + callsLabel(c.Calls)
	case over.Kind:
		text = "OVER aggregation" + by + callsLabel(append(c.Calls, c.Places...))
	case hashjoin.Kind:
		text = c.Join + " hash join" + joinLabel(o.Key)
	case equijoin.Kind:
		text = c.Join + " join" + joinLabel(o.Key)
	case equijoin.IntervalKind:
		text = c.Join + " interval join" + joinLabel(o.Key)
	case temporal.Kind:
		text = "temporal join" + joinLabel(o.Key)
	case predict.Kind:
		text = "model " + c.Model
	case view.MirrorKind:
		text = "copy of a view"
	case recursive.Kind:
		text = "recursive query"
	case assigner.Kind:
		text = "window assignment"
	case temporalfilter.Kind:
		text = "temporal filter"
	case changelognormalize.Kind:
		text = "latest row" + by
	case rank.Kind:
		if text = "ranking" + by; c.Last > 0 {
			text = fmt.Sprintf("top %d%s", c.Last, by)
		}
		if len(c.Order) == 0 && c.Last == 1 {
			text = "deduplication" + by
		}
	default:
		d, _ := registry.Lookup(o.Kind)
		text = cmp.Or(plainLabels[o.Kind], d.Description) + by
	}
	return truncated(text)
}

func truncated(text string) string {
	if r := []rune(text); len(r) > maxLabelLength {
		return string(r[:maxLabelLength-1]) + "…"
	}
	return text
}

func callsLabel(calls []aggfunc.Call) string {
	var parts []string
	for i := range calls {
		c := &calls[i]
		argument := cmp.Or(c.Column, "*")
		if c.Distinct {
			argument = "DISTINCT " + argument
		}
		if c.Filter != unusedColumn {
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
var renamedSuffix = regexp.MustCompile(`_2$`)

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

// label stores the label and the line of an operator. Graphs of plan version 1 have neither.
func (p *physical) label(n *node, o *jobgraph.Operator) {
	if !p.has(planversion.Labels) {
		return
	}
	switch o.Line = n.line; {
	case n.source != nil:
		o.Label = truncated("source " + n.source.Name.Value)
	case n.sink != nil:
		o.Label = truncated("sink " + n.name)
	default:
		o.Label = label(o)
	}
}

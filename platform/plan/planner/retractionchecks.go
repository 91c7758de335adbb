package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/fileaggregate"
	"github.com/weirstream/weir/platform/engine/operator/changelog/retractioncheck"
	"github.com/weirstream/weir/platform/engine/operator/join/filejoin"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/expr"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The operators in this file remove the unmatched retractions of a changelog without a key in a pipeline file. A SQL script
// contains them already. See ADR 210.

// The prefixes of their IDs.
const (
	digestPrefix  = "digest."
	checkPrefix   = "retractions."
	checkedPrefix = "checked."
)

// inputOf is like port for an input of n. If the rows reach state, their retractions are checked.
func (l *logical) inputOf(n *node, name pipelinespec.Text) (port, bool) {
	from, ok := l.port(name)
	if !ok || !l.isUnchecked(from) || !l.useOf(n.operator, map[string]bool{}).stores {
		return from, ok
	}
	if from.node.checked == nil {
		from.node.checked = l.checkRetractions(from)
	}
	return port{node: from.node.checked}, len(from.node.checked.Outputs) > 0
}

func (l *logical) isUnchecked(p port) bool {
	f := l.file
	if p.node.source == nil || !p.isChangelog() || f.SQL || f.TrustsRetractions || f.Defaults[pipelinespec.CheckRetractionsOption] == "false" {
		return false
	}
	if l.previous(p.node.name) != nil && l.previous(checkPrefix+p.node.name) == nil {
		return false // a new check would lack the earlier rows
	}
	_, options := l.sourceOptions(p.node.source)
	format, _ := options["format"].(string)
	return formats.TellsChanges(format)
}

// previous returns an operator of the revision whose state the pipeline continues, or nil.
func (l *logical) previous(id string) *jobgraph.Operator {
	if w, ok := l.world.(Revised); ok && w.Before() != nil {
		if _, o, found := w.Before().Operator(id); found {
			return o
		}
	}
	return nil
}

// changeUse describes what happens to the changes that an operator receives.
type changeUse struct {
	stores  bool // they reach state
	ordered bool // their order can affect a result
}

// useOf follows the changes through the operators that only forward them. It skips those in seen.
func (l *logical) useOf(o *pipelinespec.Operator, seen map[string]bool) (use changeUse) {
	if seen[o.Name.Value] {
		return use
	}
	seen[o.Name.Value] = true
	switch kind := o.Kind.Value; {
	case kind == fileaggregate.Kind, kind == filejoin.Kind:
		return changeUse{stores: true}
	case kind == project.Kind && optionsOf(o.Config)["kind_column"] != nil: // the changes become ordinary rows
		return changeUse{ordered: true}
	case len(o.Key) > 0, o.Window != nil, l.callsKeyedFunction(o):
		return changeUse{stores: true, ordered: true}
	}
	use = l.useOfReaders(o.Name.Value, seen, false)
	use.ordered = use.ordered || slices.ContainsFunc(l.file.Sinks, func(s pipelinespec.Sink) bool { return names(s.Input, o.Name.Value) })
	return use
}

// useOfReaders combines the uses of the operators that read a source or an operator. With storing, it omits those whose rows reach no state.
func (l *logical) useOfReaders(name string, seen map[string]bool, storing bool) (use changeUse) {
	for i := range l.file.Operators {
		o := &l.file.Operators[i]
		if !slices.ContainsFunc(o.Inputs, func(in pipelinespec.Input) bool { return names(in.From, name) }) {
			continue
		}
		if storing {
			seen = map[string]bool{}
		}
		if own := l.useOf(o, seen); own.stores || !storing {
			use = changeUse{use.stores || own.stores, use.ordered || own.ordered}
		}
	}
	return use
}

// names reports whether an input is an output of a source or an operator.
func names(input pipelinespec.Text, producer string) bool {
	name, _, _ := strings.Cut(input.Value, ".")
	return name == producer
}

func (l *logical) callsKeyedFunction(o *pipelinespec.Operator) bool {
	if o.Function.Value == "" {
		return false
	}
	m, ok := l.world.Module(ModuleName(orElse(o.Module.Value, l.file.Module.Value)))
	return ok && m.Manifest.Function(o.Function.Value) != nil && m.Manifest.Function(o.Function.Value).Keyed()
}

// digestedColumns returns the columns that identify a row of a source. Columns that an edit has added are not among them,
// because the stored digests lack them.
func (l *logical) digestedColumns(n *node, in *schema.Schema) (*schema.Schema, error) {
	if old := l.previous(checkPrefix + n.name); old != nil {
		was, err := schema.Parse(cmp.Or(physical.As[retractioncheck.Config](old), &retractioncheck.Config{}).Digested)
		if err == nil && !slices.ContainsFunc(was.Fields, func(f schema.Field) bool { return in.Index(f.Name) < 0 }) {
			return in.Project(was.Names()...)
		}
	}
	_, options := l.sourceOptions(n.source)
	return in.Project(slices.DeleteFunc(slices.Sorted(slices.Values(in.Names())), func(name string) bool { return options["metadata."+name] != nil })...)
}

// checkRetractions adds the check of a source, and returns the node with the remaining rows. It has no outputs after a problem.
func (l *logical) checkRetractions(from port) *node {
	n, in := from.node, columns{from.stream().Schema}
	digested, err := l.digestedColumns(n, in.Schema)
	rows := calc.Config{Columns: make([]calc.Column, in.Len())}
	for i := 0; i < in.Len() && err == nil; i++ {
		rows.Columns[i].Name = in.Fields[i].Name
		rows.Columns[i].Value, err = in.field(i)
	}
	if err != nil {
		l.refused(n, err)
		return &node{}
	}
	var compared []*expr.Node
	for _, name := range digested.Names() {
		compared = append(compared, rows.Columns[in.Index(name)].Value)
	}
	digest := calc.Column{Name: "row_digest", Value: expr.RowDigest(compared)}
	for in.Index(digest.Name) >= 0 {
		digest.Name += "_"
	}
	parallelism := n.parallelism
	if l.useOfReaders(n.name, nil, true).ordered {
		parallelism = 1 // it is partitioned by row, so several tasks would reorder the changes of any key
	}
	p := l.beside(digestPrefix+n.name, calc.Kind, calc.Config{Columns: append(slices.Clone(rows.Columns), digest)}, nil, from, n.pos, n.source.Errors)
	if len(p.node.Outputs) == 0 {
		return p.node
	}
	p = l.besideWith(parallelism, checkPrefix+n.name, retractioncheck.Kind, retractioncheck.Config{Digested: digested.String()}, []string{digest.Name}, p, n.pos, n.source.Errors)
	return l.beside(checkedPrefix+n.name, calc.Kind, rows, nil, p, n.pos, n.source.Errors).node
}

package match

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// The sources of a condition's references, besides the indexes of tracked references.
const (
	unused     = -1
	currentRow = -2
)

// condition is the DEFINE condition of a variable.
type condition struct {
	sources []int // by reference
	tracks  bool  // it reads earlier rows; otherwise its result is shared by all runs
	// known and holds cache that result.
	known, holds bool
}

// bindConditions finds the references that conditions read from earlier rows.
func (o *Operator) bindConditions(in *schema.Schema) error {
	for variable, n := range o.config.Defines {
		c := condition{sources: slices.Repeat([]int{unused}, len(o.config.References))}
		for _, index := range o.config.readBy(n) {
			if o.config.References[index].isCurrentRow(variable) {
				c.sources[index] = currentRow
				continue
			}
			at := slices.IndexFunc(o.tracked, func(r *reference) bool { return r.index == index })
			if at < 0 {
				r, err := o.config.bind(index, in, true)
				if err != nil {
					return err
				}
				at, o.tracked = len(o.tracked), append(o.tracked, r)
			}
			c.sources[index], c.tracks = at, true
		}
		o.conditions = append(o.conditions, c)
	}
	o.initial, o.ofRow = []run{{element: -1, digests: make([]*digest, len(o.tracked))}}, make([]*digest, len(o.tracked))
	return nil
}

// readBy returns the indexes of the references in some expressions, which can be nil.
func (c *Config) readBy(expressions ...*expr.Node) (indexes []int) {
	for _, e := range expressions {
		e.Walk(func(n *expr.Node) {
			if at := c.indexOf(n); at >= 0 && !slices.Contains(indexes, at) {
				indexes = append(indexes, at)
			}
		})
	}
	return indexes
}

// indexOf returns the index of the reference that a node is, or -1.
func (c *Config) indexOf(n *expr.Node) int {
	return slices.IndexFunc(c.References, func(r Reference) bool { return n.Op == expr.OpColumn && r.Name == n.Name })
}

// isCurrentRow reports whether the reference means the tested row in the condition of a variable.
func (r *Reference) isCurrentRow(variable int) bool {
	return (r.Kind == Last || r.Kind == RowTime) && r.Offset == 0 && r.includes(variable)
}

func (o *Operator) beginRow(row int) {
	o.row, o.failure = row, ""
	clear(o.ofRow)
	for i := range o.conditions {
		o.conditions[i].known = false
	}
}

// extended returns the digest of a tracked reference after the current row is mapped to a variable.
func (o *Operator) extended(at int, d *digest, variable int) *digest {
	r := o.tracked[at]
	if !r.includes(variable) {
		return d
	}
	if o.ofRow[at] == nil {
		o.ofRow[at] = o.digestOf(r, o.row, 1)
	}
	return o.concat(r, d, o.ofRow[at])
}

// withRow applies extended to all digests of a run.
func (o *Operator) withRow(digests []*digest, variable int) []*digest {
	out := make([]*digest, len(digests))
	for at, d := range digests {
		out[at] = o.extended(at, d, variable)
	}
	return out
}

// fits reports whether the current row satisfies the condition of a variable after a run. If the condition cannot be
// computed, fits returns false and sets o.failure.
func (o *Operator) fits(r *run, variable int) bool {
	c := &o.conditions[variable]
	if o.defines[variable] < 0 {
		return true
	}
	if c.known {
		return c.holds
	}
	holds, failure := o.evaluate(o.program, o.defines[variable], r.digests, variable)
	c.known, c.holds, o.failure = !c.tracks, holds, cmp.Or(failure, o.failure)
	return holds
}

// evaluate computes a compiled form of a variable's condition for the current row, after the rows with the given digests.
func (o *Operator) evaluate(program *expr.Program, compiled int, digests []*digest, variable int) (holds bool, failure string) {
	for index, source := range o.conditions[variable].sources {
		switch source {
		case unused:
			o.refs.Column(index + 1).AppendNull()
		case currentRow:
			b, at := o.rows.get(o.row)
			o.refs.Column(index+1).AppendFrom(&b.Columns[o.columns[index]], at)
		default:
			o.write(o.tracked[source], o.extended(source, digests[source], variable))
		}
	}
	one := o.finishReferences()
	defer one.Release()
	program.Load(one, o.ctx.Clock())
	holds = len(program.Filter(compiled, o.selected[:0])) > 0
	if failed := program.Failed(); len(failed) > 0 {
		return false, failed[0].Text
	}
	return holds, ""
}

// finishReferences completes and returns the row in o.refs.
func (o *Operator) finishReferences() *batch.Batch {
	o.steps++
	o.refs.Column(0).AppendBool(true)
	o.refs.EndRow(batch.NoTime)
	return o.refs.Finish("", 0)
}

package match

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/expr"
)

// Two runs are in the same state if they agree in the references that a condition can still read. For example, after two rows
// of UP, the condition UP.x > COALESCE(LAST(UP.x, 1), A.x) never reads A.x again, so all runs in a rising sequence merge.

// maxLivenessEntries limits the cache of liveReferences.
const maxLivenessEntries = 4096

// bindLiveness finds the tracked references whose variable accepts no NULL in their column.
func (o *Operator) bindLiveness(in *schema.Schema) {
	o.live = map[string][]bool{}
	for _, r := range o.tracked {
		o.neverNull = append(o.neverNull, r.Call == nil && (!in.Fields[r.column].Type.Nullable ||
			r.Variable >= 0 && o.config.rejectsNull(o.config.Defines[r.Variable], &r.Reference)))
	}
}

// rejectsNull reports whether a condition cannot be TRUE if the column of a reference is NULL in the tested row.
func (c *Config) rejectsNull(n *expr.Node, r *Reference) bool {
	var propagates func(n *expr.Node) bool
	propagates = func(n *expr.Node) bool {
		if at := c.indexOf(n); at >= 0 {
			return c.References[at].Column == r.Column && c.References[at].isCurrentRow(r.Variable)
		}
		return slices.Contains([]string{"=", "<>", "<", "<=", ">", ">=", "+", "-", "*", "/", "ABS", "CAST"}, n.Name) && slices.ContainsFunc(n.Args, propagates)
	}
	switch {
	case n == nil:
		return false
	case n.Name == "AND":
		return slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return c.rejectsNull(a, r) })
	case n.Name == "OR":
		return !slices.ContainsFunc(n.Args, func(a *expr.Node) bool { return !c.rejectsNull(a, r) })
	case n.Name == "IS NOT NULL":
		return propagates(n.Args[0])
	}
	return propagates(n)
}

// appendState appends bytes that are equal for two runs only if they have the same future.
func (o *Operator) appendState(dst []byte, r *run) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(r.element)), uint64(r.count))
	if len(o.tracked) == 0 {
		return dst
	}
	for at, d := range r.digests {
		if dst = append(dst, 0); o.neverNull[at] && o.tracked[at].selected(d) != nil {
			dst[len(dst)-1] = 1
		}
	}
	live, found := o.live[string(dst)]
	if !found {
		if len(o.live) == maxLivenessEntries {
			clear(o.live)
		}
		live = o.liveReferences(r, dst[len(dst)-len(o.tracked):])
		o.live[string(dst)] = live
	}
	for at, d := range r.digests {
		if live[at] {
			dst = d.appendTo(dst)
		}
	}
	return dst
}

// liveReferences reports which tracked references a run can still read. present is 1 for the references that will never be NULL again.
func (o *Operator) liveReferences(r *run, present []byte) []bool {
	live := make([]bool, len(o.tracked))
	mark := func(variable int) {
		(&liveness{&o.config, o.conditions[variable].sources, present, live}).mark(o.config.Defines[variable])
	}
	if o.config.Absent != nil {
		mark(*o.config.Absent)
	}
	if !o.waiting(r) {
		if e := &o.config.Pattern[r.element]; e.Greedy || e.Most == 0 || r.count < e.Most {
			mark(e.Variable)
		}
		o.reach(r.element+1, func(_ int, e *Element) bool { mark(e.Variable); return true })
	}
	return live
}

// liveness marks the tracked references on which one condition depends.
type liveness struct {
	config  *Config
	sources []int
	present []byte
	live    []bool
}

func (l *liveness) mark(n *expr.Node) {
	if n == nil {
		return
	}
	if at := l.config.indexOf(n); at >= 0 && l.sources[at] >= 0 {
		l.live[l.sources[at]] = true
	}
	isCase := n.Name == "CASE" || n.Name == "IF"
	for i, a := range n.Args {
		isBranch := isCase && i%2 == 1
		if isBranch && l.tests(n.Args[i-1], "IS NULL") {
			continue
		}
		l.mark(a)
		if (n.Name == "COALESCE" || n.Name == "IFNULL") && l.isPresent(a) || n.Name == "AND" && l.tests(a, "IS NULL") ||
			n.Name == "OR" && l.tests(a, "IS NOT NULL") || isBranch && l.tests(n.Args[i-1], "IS NOT NULL") {
			return // the other arguments are not evaluated
		}
	}
}

// tests reports whether a node applies a test to a reference that is not NULL.
func (l *liveness) tests(n *expr.Node, test string) bool {
	return n.Name == test && l.isPresent(n.Args[0])
}

func (l *liveness) isPresent(n *expr.Node) bool {
	at := l.config.indexOf(n)
	return at >= 0 && l.sources[at] >= 0 && l.present[l.sources[at]] == 1
}

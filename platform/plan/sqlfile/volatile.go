package sqlfile

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// A non-deterministic call must be evaluated once per row, although binding and optimization copy expressions and subplans.
// Each such call carries its position in the script (its site), and lowering records the operators in which it ends up.
// Copies within one operator share their value at run time. If several operators have a copy, the script is compiled again
// with the call's subplan marked as query.Shared. If that does not help either, the script is rejected.

// maxCompilations limits how often a script is compiled before alignMarks: once, and once for each level of query.Sharing.
const maxCompilations = 4

// writtenCall is a non-deterministic call in a script.
type writtenCall struct {
	site      int
	function  string
	clock     bool     // it reads the current time
	operators []string // that evaluate it
}

// compileSharingCalls compiles a script until no call is repeated, and reports the calls for which that fails.
func compileSharingCalls(compile func(*query.Sharing) *reader) *reader {
	sharing := &query.Sharing{}
	r, obstacle := compile(sharing), ""
	for range maxCompilations - 1 {
		raised := false
		for _, call := range r.repeated {
			// A temporal filter must see the definitions of the columns that read the current time.
			if !call.clock || !slices.ContainsFunc(r.script.Plans, query.HasTemporalFilter) {
				raised = sharing.Raise(call.site) || raised
			}
		}
		if !raised {
			break
		}
		next := compile(sharing)
		if len(next.problems) > 0 {
			obstacle = "; with a single evaluation, " + next.problems[0].Message
			break
		}
		r = next
	}
	r = alignMarks(r, sharing, compile)
	for _, call := range r.repeated {
		at := syntax.Span{From: call.site - 1, To: call.site}
		if !call.clock {
			r.problem(refuse(at, "compute the value as a column of a subquery in FROM, or insert it into a topic and query that topic",
				"this query would evaluate the non-deterministic function %s more than once per row%s", call.function, obstacle))
		}
	}
	return r
}

// alignMarks compiles a script again if calls are still repeated, which happens if only some readers of a shared subplan
// maintain its conditions on the current time. It returns r if that is not the cause.
func alignMarks(r *reader, sharing *query.Sharing, compile func(*query.Sharing) *reader) *reader {
	repeats := func(r *reader) bool {
		return slices.ContainsFunc(r.repeated, func(c *writtenCall) bool { return !c.clock })
	}
	if !repeats(r) {
		return r
	}
	for _, policy := range []query.MarkPolicy{query.MarksAlways, query.MarksNever} {
		sharing.SetMarks(policy)
		if next := compile(sharing); len(next.problems) == 0 && !repeats(next) {
			return next
		}
	}
	return r
}

// callsIn returns the non-deterministic calls in an operator's configuration, and marks the copies of each volatile one.
func (l *lowering) callsIn(config any) (calls []writtenCall) {
	copies := map[int][]*expr.Node{}
	eachExpression(reflect.ValueOf(config), func(n *expr.Node) {
		if n.Site == 0 {
			return
		}
		if copies[n.Site] = append(copies[n.Site], n); len(copies[n.Site]) == 1 {
			calls = append(calls, writtenCall{site: n.Site, function: strings.ToUpper(n.Name[strings.LastIndexByte(n.Name, '#')+1:]), clock: !n.Volatile()})
		}
	})
	for i, call := range calls {
		if nodes := copies[call.site]; len(nodes) > 1 && !call.clock {
			for _, n := range nodes {
				n.CopyOf = i + 1
			}
		}
	}
	return calls
}

// eachExpression visits all nodes of all expressions in a value.
func eachExpression(v reflect.Value, visit func(*expr.Node)) {
	switch v.Kind() {
	case reflect.Pointer:
		if n, ok := v.Interface().(*expr.Node); ok {
			n.Walk(visit)
		} else {
			eachExpression(v.Elem(), visit)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			eachExpression(v.Index(i), visit)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				eachExpression(v.Field(i), visit)
			}
		}
	default:
	}
}

// variant numbers the operators that have the same definition but evaluate different volatile calls, and therefore must not
// be merged. The number is 0 for the first of them.
func (l *lowering) variant(definition string, calls []writtenCall) int {
	var sites []int
	for _, call := range calls {
		if !call.clock {
			sites = append(sites, call.site)
		}
	}
	if len(sites) == 0 {
		return 0
	}
	known := l.variants[definition]
	if at := slices.IndexFunc(known, func(other []int) bool { return slices.Equal(other, sites) }); at >= 0 {
		return at
	}
	l.variants[definition] = append(known, sites)
	return len(known)
}

// noteCalls records that an operator or a source evaluates calls.
func (l *lowering) noteCalls(operator string, calls ...writtenCall) {
	for _, call := range calls {
		l.written[call.site] = cmp.Or(l.written[call.site], &call)
		if c := l.written[call.site]; !slices.Contains(c.operators, operator) {
			c.operators = append(c.operators, operator)
		}
	}
}

// repeatedCalls returns the calls that several operators can evaluate for the same row. A call is not repeated if the
// operators read different tables, as after CREATE TABLE LIKE.
func (l *lowering) repeatedCalls() (repeated []*writtenCall) {
	for _, site := range slices.Sorted(maps.Keys(l.written)) {
		call, read := l.written[site], map[string]bool{}
		if len(call.operators) > 1 && slices.ContainsFunc(call.operators, func(operator string) bool {
			tables, before := l.tablesBelow(operator), len(read)
			maps.Copy(read, tables)
			return len(tables) == 0 || len(read) < before+len(tables)
		}) {
			repeated = append(repeated, call)
		}
	}
	return repeated
}

// tablesBelow returns the sources, other than VALUES, that an operator depends on.
func (l *lowering) tablesBelow(operator string) map[string]bool {
	below := map[string]bool{operator: true}
	for _, o := range slices.Backward(l.file.Operators) { // an operator follows its inputs
		for _, in := range o.Inputs {
			below[in.From.Value] = below[in.From.Value] || below[o.Name.Value]
		}
	}
	maps.DeleteFunc(below, func(name string, reached bool) bool {
		return !reached || !slices.ContainsFunc(l.file.Sources, func(s pipelinespec.Source) bool { return s.Name.Value == name && s.Connector.Value != "values" })
	})
	return below
}

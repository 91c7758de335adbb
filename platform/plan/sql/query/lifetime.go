package query

import (
	"time"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// NoTTL is the TTL of a hint of 0, which disables the TTL of the script.
const NoTTL = -1

// living binds a FROM clause whose joins use the query's STATE_TTL hint.
func (b *Binder) living(s *syntax.Select, outer *scope) (*Relation, *scope) {
	before := b.selecting
	defer func() { b.selecting = before }()
	b.selecting = s
	if s.LookupRetry != nil {
		fail(s.LookupRetry, "remove the retry options, or use a regular or temporal join", "a LOOKUP hint cannot retry a lookup that finds no row")
	}
	for _, o := range s.Lifetimes {
		if !names(s.From, o.Key) {
			fail(o, "if the table has an alias, use the alias", "STATE_TTL refers to %s, which is not a table in the FROM clause of this query", o.Key)
		}
	}
	return b.from(s.From, outer)
}

// lifetime returns the TTL that a query's hint sets for a table, in milliseconds, or 0.
func (b *Binder) lifetime(s *syntax.Select, t syntax.Table) int64 {
	if s == nil {
		return 0
	}
	for _, o := range s.Lifetimes {
		if nameOfTable(t) != o.Key {
			continue
		}
		d, ok := b.Options.Span(o.Value)
		if !ok {
			fail(o, "use a duration such as 10 s, 5 min or 24 h", "invalid duration '%s'", o.Value)
		}
		if b.appliedTTLs == nil {
			b.appliedTTLs = map[syntax.Span]bool{}
		}
		if b.appliedTTLs[o.Span] = true; d == 0 {
			return NoTTL
		}
		return max(int64(d/time.Millisecond), 1)
	}
	return 0
}

// requireAppliedTTLs rejects a hint that the joins and the aggregation of a query have not used.
func (b *Binder) requireAppliedTTLs(s *syntax.Select) {
	for _, o := range s.Lifetimes {
		if !b.appliedTTLs[o.Span] {
			fail(o, "set table.exec.state.ttl for the script or a materialized view, or remove the hint",
				"the STATE_TTL hint for %s has no effect, because it applies only to the inputs of a regular join or an aggregation", o.Key)
		}
	}
}

// names reports whether a table, or any table in a join, has the given name.
func names(t syntax.Table, name string) bool {
	if j, ok := t.(*syntax.Join); ok {
		return names(j.Left, name) || names(j.Right, name)
	}
	return t != nil && nameOfTable(t) == name
}

func nameOfTable(t syntax.Table) string {
	var as *syntax.Name
	own := ""
	switch t := t.(type) {
	case *syntax.TableName:
		as, own = t.As, t.ShortName()
	case *syntax.TableQuery:
		as = t.As
	case *syntax.TableCall:
		as = t.As
	case *syntax.Match:
		as = t.As
	}
	if as != nil {
		return as.Text
	}
	return own
}

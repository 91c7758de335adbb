package pgwire

import (
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/query"
)

// prepareLookup parses a prepared statement once, if it can be a lookup by key. Otherwise it returns nil.
func (c *session) prepareLookup(p *prepared) query.Lookup {
	s := p.statement
	if len(s.Words) == 0 || s.Words[0] != "SELECT" || s.Empty() || slices.ContainsFunc(s.Tables(), func(t dialect.Table) bool { return relationOf(t) != nil }) {
		return nil
	}
	placeholders := make([]syntax.Argument, len(p.casts))
	for i, cast := range p.casts {
		placeholders[i] = syntax.Argument{Text: query.Placeholder(i), Type: cast}
	}
	stable := true // the tree depends on nothing that can change during the session
	parsed, err := s.Resolve(&dialect.SessionValues{
		User: c.user, Database: c.namespace, Process: c.id,
		Setting: func(string) string { stable = false; return "" },
		Type:    func(string) string { stable = false; return "" },
		Stored:  func(string) bool { stable = false; return false },
		Table:   func(string) uint32 { stable = false; return 0 },
	}, placeholders)
	if err != nil || !stable {
		return nil
	}
	return c.server.options.Queries.PrepareParsedLookup(parsed)
}

// lookUp returns the result of a lookup, which can be nil, or nil if the statement has to take the general path.
func (c *session) lookUp(lookup query.Lookup, parameters []string) *weirv1.RunQueryResponse {
	if lookup == nil || c.transaction == failed {
		return nil
	}
	if gate := c.server.options.Gate; gate != nil && gate.Still(c.principal) != nil {
		return nil
	}
	ctx, done := c.running()
	defer done(nil)
	return lookup(ctx, c.namespace, parameters)
}

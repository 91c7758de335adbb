package pgwire

import (
	"slices"

	"github.com/weirstream/weir/platform/access/pgwire/dialect"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/query"
)

// prepareLookup translates and parses a prepared statement once, if it can be a lookup by key. Otherwise it returns nil.
func (c *session) prepareLookup(p *prepared) query.Lookup {
	s := p.statement
	if len(s.Words) == 0 || s.Words[0] != "SELECT" || s.Empty() || slices.ContainsFunc(s.Tables(), func(t dialect.Table) bool { return relationOf(t) != nil }) {
		return nil
	}
	placeholders := make([]string, len(p.kinds))
	for i, kind := range p.kinds {
		placeholders[i] = typed(query.Placeholder(i), kind)
	}
	stable := true // the translation uses nothing that can change during the session
	sql := s.In(&dialect.SessionValues{
		User: c.user, Database: c.namespace, Process: c.id,
		Setting: func(string) string { stable = false; return "" },
		Type:    func(string) string { stable = false; return "" },
		Stored:  func(string) bool { stable = false; return false },
		Table:   func(string) uint32 { stable = false; return 0 },
	}, placeholders).SQL
	if !stable {
		return nil
	}
	return c.server.options.Queries.PrepareLookup(sql)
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

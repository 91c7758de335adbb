package scenario

import (
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// firstUnmatchedID is above the IDs of all rows.
const firstUnmatchedID = 1 << 30

// addMistakes adds the ordinary mistakes of producers and users to a finished case.
func (g *generator) addMistakes() {
	o := &g.c.Options
	if g.target == Reference || o.TTL == LongTTL || g.focus == onDroppedState {
		return
	}
	// The spelling determines which queries share a view, and so which declarations they read.
	respells := slices.ContainsFunc(g.c.Steps, func(s Step) bool { return s.Action == Respell })
	o.Keyless, o.Redeclared = g.oneIn(4), len(g.c.LastQueries()) > 1 && !respells && g.oneIn(2)
	if at := slices.IndexFunc(g.c.Steps, func(s Step) bool { return s.Action == Restore }); at > 0 {
		g.c.Steps = slices.Insert(g.c.Steps, 1+g.IntN(at), Step{Action: Savepoint})
	}
	if !g.oneIn(3) || g.c.ForwardsChangelog() {
		return
	}
	id := int64(firstUnmatchedID)
	for i := range g.c.Steps {
		var events []model.Event
		for _, e := range g.c.Steps[i].Events {
			if events = append(events, e); e.Table == UpdatingTable && !e.Bad && g.oneIn(5) {
				row := slices.Clone(e.Row) // it differs from an existing row only in a column that many queries omit
				row[model.ID], id = id, id+1
				events = append(events, model.Event{Table: UpdatingTable, Row: row, Delete: true, Unmatched: true})
			}
		}
		g.c.Steps[i].Events = events
	}
}

// ForwardsChangelog reports whether a query passes on the changes of a table without a primary key as they arrive. Their
// order, and any unmatched deletes, then remain in its output.
func (c *Case) ForwardsChangelog() bool {
	var forwards func(r *model.Relation, forwarded bool) bool
	forwards = func(r *model.Relation, forwarded bool) bool {
		switch r.Op {
		case model.Scan:
			return forwarded && c.Tables[r.Table].Form == model.Changelog
		case model.RoundTrip, model.Handoff:
			forwarded = true
		case model.Aggregate, model.TopN:
			forwarded = false
		}
		return slices.ContainsFunc(r.Inputs, func(in *model.Relation) bool { return forwards(in, forwarded) })
	}
	queries := c.Queries
	for _, step := range c.Steps {
		queries = slices.Concat(queries, step.Queries)
	}
	return slices.ContainsFunc(queries, func(q Query) bool { return forwards(q.Relation, q.Output != View) })
}

// OmitsKeys reports whether the records of a table have no record keys, so that they are spread over its partitions.
func (c *Case) OmitsKeys(table int) bool {
	return c.Options.Keyless && (c.Tables[table].Form != model.Changelog || !c.ForwardsChangelog())
}

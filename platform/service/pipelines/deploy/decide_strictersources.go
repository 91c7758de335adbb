package deploy

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// stricterSourceWarnings reports the sources of unchanged maintained results that can now reject more records. Whether an
// earlier record is invalid is not known.
func (c *comparison) stricterSourceWarnings() (found warnings) {
	if !c.continuesState() {
		return nil
	}
	var sources []string
	for _, o := range c.outcomes {
		if o.maintained && (o.fate == continued || o.fate == restarted) {
			sources = append(sources, o.input.Sources...)
		}
	}
	slices.Sort(sources)
	for _, id := range slices.Compact(sources) {
		if values := newlyValidated(c.oldGraph, c.Graph, id); len(values) > 0 {
			found.add("existing results keep any such earlier records until you apply with --backfill; an automatic backfill stops at such a record",
				"source %s now also validates %s, so a record with an invalid value there is rejected for all queries", id, strings.Join(values, ", "))
		}
	}
	return found
}

// newlyValidated describes the values for which a source can reject a record that it accepted before.
func newlyValidated(from, to *jobgraph.Graph, id string) (values []string) {
	_, before, existed := from.Operator(id)
	_, after, exists := to.Operator(id)
	if !existed || !exists {
		return nil
	}
	was := lineage.OutputSchema(before, 0)
	for _, f := range lineage.OutputSchema(after, 0).Fields {
		at := was.Index(f.Name)
		if at < 0 && isIsolated(after, f.Name) {
			continue
		}
		parsed := at < 0 && f.Type.Kind != schema.Utf8
		if required := !f.Type.Nullable && (at < 0 || was.Fields[at].Type.Nullable); parsed || required {
			values = append(values, "column "+f.Name)
		}
	}
	if requiresEventTime(after) && !requiresEventTime(before) {
		values = append(values, "the event time")
	}
	return values
}

// isIsolated reports whether some query receives the records that are invalid in a column of a source.
func isIsolated(o *jobgraph.Operator, column string) bool {
	c := physical.As[source.Config](o)
	return c != nil && slices.ContainsFunc(c.Projections, func(names []string) bool { return !slices.Contains(names, column) })
}

// guardSources makes an automatic backfill fail at a record that only its own source rejects.
func (s *Service) guardSources(ctx context.Context, b *rebuild) (err error) {
	if b.explicit || b.preview {
		return nil
	}
	var rejected map[string][]uint32
	b.Guards = map[string]*source.Guard{}
	for after := range physical.Nodes[source.Config](b.Graph) {
		_, before, existed := b.oldGraph.Operator(after.ID)
		if !existed {
			_, before, existed = b.oldGraph.Operator(b.Sources[b.sourceName(after.ID)])
		}
		if !existed || !slices.ContainsFunc(b.outcomes, func(o outcome) bool { return o.previous != nil && slices.Contains(o.input.Sources, after.ID) }) {
			continue
		}
		guard := guardOf(before, after)
		if guard == nil {
			continue
		}
		if rejected == nil {
			if rejected, err = s.letters.RejectedRecords(ctx, b.old); err != nil {
				return about("read the dead letters of pipeline "+b.old.Name, err)
			}
		}
		guard.Rejected = rejected[before.ID]
		b.Guards[b.sourceName(after.ID)], b.staged = guard, true
	}
	return nil
}

// guardOf returns nil if a source accepts every record that its predecessor accepts.
func guardOf(before, after *jobgraph.Operator) *source.Guard {
	is := lineage.OutputSchema(after, source.Rows)
	common, guard := commonColumns(lineage.OutputSchema(before, source.Rows), is), &source.Guard{NewTime: requiresEventTime(after) && !requiresEventTime(before)}
	if common.Len() == 0 {
		return guard
	}
	if guard.Columns = common.String(); common.Equal(is) && !guard.NewTime {
		return nil
	}
	return guard
}

func requiresEventTime(o *jobgraph.Operator) bool {
	c := physical.As[source.Config](o)
	return c != nil && (c.Declared != nil || c.EventTime != "")
}

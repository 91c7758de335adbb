package deploy

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// stricterSourceWarnings reports the sources of unchanged maintained results that can now reject more records. All queries
// share a source, which decodes only the columns that they use. Whether an earlier record is invalid is not known.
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
			found.add("existing results keep any such earlier records until a backfill removes them",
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

func requiresEventTime(o *jobgraph.Operator) bool {
	c := physical.As[source.Config](o)
	return c != nil && (c.Declared != nil || c.EventTime != "")
}

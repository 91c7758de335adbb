package deploy

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A maintained result is a materialized view, a keyed sink or a changelog sink: it is expected to equal its
// query over the whole input. A new revision continues at the source positions of the old one, so a maintained
// result whose query changes keeps stale rows, and one that is added misses the earlier input.

// result is a view or a sink.
type result struct {
	*jobgraph.Operator
	name        string   // for users, such as "view revenue"
	destination string   // identifies where the rows are stored
	storedAs    []string // the destination of a sink, as in jobgraph.Graph.FormerDestinations
	key         string   // identifies how rows replace each other
	encoding    encoding // of a maintained sink
	keyEncoding keyEncoding
	maintained  bool
	tracer      *lineage.Tracer // of its graph
	input       *lineage.Stream
	upstream    []*jobgraph.Operator // including its own operator
	// versioned are the sources on whose earlier row versions it depends.
	versioned []*jobgraph.Operator
	timing    []string // see timingOf
}

// ResultName returns the name of a view or a sink for messages, and an empty string for other operators.
func ResultName(o *jobgraph.Operator) string {
	switch {
	case o.Kind == view.Kind:
		if c := physical.As[view.Config](o); c != nil {
			return "view " + c.Name
		}
	case o.Kind == sink.Kind && !planner.IsDeadLetters(o.ID):
		return "sink " + strings.TrimPrefix(o.ID, planner.SinkID(""))
	}
	return ""
}

func resultsOf(g *jobgraph.Graph) (results []*result) {
	t := lineage.New(g, lineage.OfResults)
	for _, o := range g.Operators() {
		name := ResultName(o)
		if name == "" {
			continue
		}
		r := &result{Operator: o, name: name, destination: name, maintained: o.Kind == view.Kind, tracer: t, upstream: t.Upstream(o.ID)}
		if o.Kind == sink.Kind {
			r.describeSink()
		}
		r.versioned, r.timing = r.versionedSources(), timingOf(g, t, r.upstream)
		if in := t.Inputs(o.ID); len(in) == 1 {
			r.input, results = in[0], append(results, r)
		}
	}
	return results
}

func (r *result) describeSink() {
	c, to := physical.As[sink.Config](r.Operator), lineage.ConnectorOf(r.Operator)
	r.storedAs = []string{r.name}
	if c == nil || to.Options == nil {
		return // a sink without options stores nothing
	}
	key, _ := to.Options["key"].(string)
	r.destination, r.storedAs = to.Location(), to.StoredLocations()
	format, _ := to.Options["format"].(string)
	r.maintained = pipelines.IsMaintainedSink(r.Operator)
	if key != "" {
		r.key, r.keyEncoding = lineage.Fingerprint(key), keyEncodingOf(r.Operator)
	}
	if !r.maintained {
		return
	}
	if r.encoding = encodingOf(r.Operator); format != "" && format != "json" {
		r.key += format // no reader can combine records in different formats
	}
}

// fate is what a new revision does to a result.
type fate uint8

// The effects that an update can have on a result, from the best to the worst.
const (
	continued fate = iota // it has the same query, and all state that it is computed from is kept
	restarted             // it has the same query, but some of that state starts empty
	narrowed              // it has the same rows, but constants have replaced some of its columns
	changed
	added
)

// reencodes reports whether the records of a maintained sink cannot be read together with those of an earlier one.
func (r *result) reencodes(old *result) bool {
	return r.maintained && old.maintained && !r.encoding.continues(old.encoding)
}

// fateAfter compares r with an earlier result. It does not consider state.
func (r *result) fateAfter(old *result) fate {
	if r.input.Rows() != old.input.Rows() || r.rekeys(old) || r.reencodes(old) {
		return changed
	}
	worst, stored := continued, slices.Collect(maps.Values(old.input.Columns))
	for name, value := range r.input.Columns {
		switch was, existed := old.input.Columns[name]; {
		case was == value, r.Kind == view.Kind && (slices.Contains(stored, value) || planner.IsUnusedColumn(name)):
		case existed && r.input.IsConstant(name) && !old.input.IsConstant(name):
			worst = narrowed
		default:
			return changed
		}
	}
	return worst
}

// isStoredAs reports whether an entry of jobgraph.Graph.FormerDestinations is the destination of a result.
func (r *result) isStoredAs(entry string) bool { return slices.Contains(r.storedAs, entry) }

// versionedSources returns the sources of the versioned tables of temporal joins, and those whose changes are stored as rows.
func (r *result) versionedSources() []*jobgraph.Operator {
	var ids []string
	for _, o := range r.upstream {
		switch facts := registry.FactsOf(o); {
		case facts.ReadsVersions:
			ids = append(ids, r.tracer.Inputs(o.ID)[1].Sources...)
		case facts.EmitsHistory && r.storesOutputOf(o):
			ids = append(ids, r.tracer.Inputs(o.ID)[0].Sources...)
		}
	}
	return slices.DeleteFunc(slices.Clone(r.upstream), func(o *jobgraph.Operator) bool { return !slices.Contains(ids, o.ID) })
}

// storesOutputOf reports whether the result's view or state is computed from the output of an operator.
func (r *result) storesOutputOf(o *jobgraph.Operator) bool {
	return slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool {
		return len(u.State) > 0 && slices.Contains(r.tracer.Upstream(u.ID), o)
	})
}

// versionedSnapshots returns the ID of each versioned source that is read again from a snapshot: a CDC table or a view.
func (r *result) versionedSnapshots() (ids []string) {
	for _, o := range r.versioned {
		if sourcebound.StartsWithSnapshot(o) {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

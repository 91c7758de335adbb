package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Several sinks of a pipeline can write to one table or topic. A backfill computes the difference for each sink, so a
// delete for one of them could remove a row that now belongs to another.

const combineSinksHint = "insert both queries into one declared table, without OPTIONS hints, and apply the file with --backfill"

// sharesDestination reports whether two sinks appear to write to the same table or topic of the same server.
func (r *result) sharesDestination(other *result) bool {
	a, b := lineage.ConnectorOf(r.Operator), lineage.ConnectorOf(other.Operator)
	if !a.IsSink || !b.IsSink || a.Options == nil || b.Options == nil || a.Address() != b.Address() {
		return false
	}
	x, _ := a.Options["table"].(string) // as written, because public.t differs from other.t
	y, _ := b.Options["table"].(string)
	if strings.HasSuffix(x, "."+y) || strings.HasSuffix(y, "."+x) { // one of the names is qualified
		a.Options["table"] = y
	}
	return a.Location() == b.Location()
}

// hasTemporalFilter reports whether a result changes over time without new input.
func (r *result) hasTemporalFilter() bool {
	return slices.ContainsFunc(r.upstream, func(u *jobgraph.Operator) bool { return registry.FactsOf(u).FollowsClock })
}

// mayDelete reports whether the difference that a backfill writes to a sink can contain deletes.
func (o outcome) mayDelete() bool {
	old := o.previous
	switch {
	case old == nil || old.destination != o.destination || !o.maintained && !old.maintained:
		return false
	case old.hasTemporalFilter():
		return true
	case o.fate == continued || o.fate == restarted:
		return false
	}
	key, _ := lineage.ConnectorOf(o.Operator).Options["key"].(string)
	columns := connector.KeyColumns(key, nil)
	return key == "" || o.encoding.retracts || o.cause != "" || old.input.Rows() != o.input.Rows() || !slices.Equal(old.input.Values(columns), o.input.Values(columns))
}

// sharedDestination returns an *obstacle if the sinks that share a destination cannot be updated one by one.
func sharedDestination(all []outcome) error {
	for _, o := range all {
		if !o.mayDelete() {
			continue
		}
		if i := slices.IndexFunc(all, func(other outcome) bool { return other.ID != o.ID && o.sharesDestination(other.result) }); i >= 0 {
			return &obstacle{
				fmt.Sprintf("%s and %s write to the same destination, and deleting the old rows of one could remove rows of the other", o.name, all[i].name),
				combineSinksHint + ", or add --allow-dropped-state to apply the change to new input only",
			}
		}
		if len(o.removedWriters) > 0 && o.key == "" {
			return &obstacle{reason: fmt.Sprintf("%s could repeat the rows that the removed %s wrote to the same changelog", o.name, o.removedWriters[0])}
		}
	}
	return nil
}

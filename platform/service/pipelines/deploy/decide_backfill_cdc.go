package deploy

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// lostVersions returns an *obstacle if an existing result depends on row versions that a new snapshot does not contain.
func lostVersions(all []outcome) error {
	for _, o := range all {
		if o.previous != nil && len(o.previous.versionedSnapshots()) > 0 && len(o.versionedSnapshots()) > 0 {
			return &obstacle{
				fmt.Sprintf("%s reads source %s in a temporal join or TO_CHANGELOG, and a new snapshot contains only the latest version of each row", o.name, o.versionedSnapshots()[0]),
				"put new queries in a separate pipeline, add --backfill and --allow-dropped-state to recompute the result from the latest versions, " +
					"or add only --allow-dropped-state to apply the change to new input",
			}
		}
	}
	return nil
}

// checkSnapshots records the CDC sources whose new snapshot differs from what the original pipeline has applied to its
// sinks. A failed pipeline cannot reach the position of a snapshot, so its stored rows are used instead.
func (b *rebuild) checkSnapshots() error {
	writesView := func(o outcome) bool {
		return o.Kind == sink.Kind && o.previous != nil && slices.ContainsFunc(o.previous.upstream, sourcebound.IsView)
	}
	if !pipelines.AnyOperator(b.oldGraph, sourcebound.IsCDC) && (b.old.Job.State != catalog.JobFailed || !slices.ContainsFunc(b.outcomes, writesView)) {
		return nil
	}
	if b.old.Job.State == catalog.JobFailed {
		return b.useStoredTables()
	}
	if b.old.Desired == catalog.DesiredStopped {
		b.warnings.add("if a column that it reads was renamed or dropped, cancel the backfill and undo that change first",
			"the cutover requires the previous query of pipeline %s to read its CDC sources up to the new snapshot", b.old.Name)
	}
	for _, o := range b.oldGraph.Operators() {
		var reason string
		switch loss := b.progress.Sources[o.ID].Loss; {
		case !sourcebound.IsCDC(o):
			continue
		case b.failed.Expired || slices.Contains(b.failed.Operators, o.ID):
			reason = "changes of source " + o.ID + " became dead letters, so a snapshot does not reproduce the rows already written"
		case loss != "":
			reason = fmt.Sprintf("source %s may have missed changes (%s)", o.ID, loss)
		default:
			continue
		}
		if b.lost[lineage.ConnectorOf(o).Location()] = reason; !b.explicit {
			return &obstacle{reason: reason}
		}
	}
	return nil
}

// requireLossless makes the backfill fail if a CDC source of a sink reports a loss between now and the cutover.
func (b *rebuild) requireLossless(previous *result) {
	for _, o := range previous.upstream {
		if !b.acceptsLoss && b.Stored == nil && sourcebound.IsCDC(o) && b.lost[lineage.ConnectorOf(o).Location()] == "" {
			b.Lossless = append(b.Lossless, o.ID)
		}
	}
}

// useStoredTables makes the previous query read its CDC tables from the checkpoint of the failed pipeline. It returns an
// *obstacle if that checkpoint does not describe the contents of the sinks.
func (b *rebuild) useStoredTables() error {
	failed := func(reason string) error {
		return &obstacle{"the pipeline has failed, and " + reason, fmt.Sprintf("fix the cause and resume the pipeline first; or apply the file with "+
			"--allow-dropped-state, and then run weir pipeline resync %s --delete-extra to repair its database sinks", b.old.Name)}
	}
	switch job := &b.old.Job; {
	case !b.explicit:
		return &obstacle{reason: "the pipeline has failed"}
	case job.Unpublished(), job.HasLostOutput():
		return failed("its sinks may lack output of its last checkpoint")
	case b.old.Behind():
		return failed("its current revision has no checkpoint")
	}
	b.Stored = backfill.StoredTables(b.oldGraph)
	for _, o := range b.outcomes {
		if o.Kind != sink.Kind || o.previous == nil {
			continue
		}
		for _, u := range o.previous.upstream {
			switch {
			case !sourcebound.StartsWithSnapshot(u):
			case !o.previous.maintained:
				return failed(fmt.Sprintf("the append-only %s would miss changes of source %s", o.name, u.ID))
			case b.Stored[u.ID] == nil || len(b.progress.Sources[u.ID].Splits) != 1:
				return failed("its checkpoint does not contain the rows of source " + u.ID)
			}
		}
	}
	return nil
}

// readsStoredTable reports whether a previous query has other input than the new one, even if both queries are equal.
func (b *rebuild) readsStoredTable(previous *result) bool {
	return slices.ContainsFunc(previous.upstream, func(o *jobgraph.Operator) bool { return b.Stored[o.ID] != nil })
}

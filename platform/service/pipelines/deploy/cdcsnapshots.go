package deploy

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// versionedCDCSources returns the CDC sources from which the temporal joins among some operators read their versions.
func versionedCDCSources(t *lineage.Tracer, operators []*jobgraph.Operator) (ids []string) {
	for _, join := range operators {
		if join.Kind != temporal.Kind {
			continue
		}
		versions := t.Inputs(join.ID)[1].Sources
		for _, o := range operators {
			if slices.Contains(versions, o.ID) && backfill.IsCDC(o) {
				ids = append(ids, o.ID)
			}
		}
	}
	return ids
}

// lostVersions returns an *obstacle if an existing result depends on row versions that a new snapshot does not contain.
func lostVersions(all []outcome) error {
	for _, o := range all {
		if o.previous != nil && len(o.previous.versionedCDC) > 0 && len(o.versionedCDC) > 0 {
			return &obstacle{
				fmt.Sprintf("%s has a temporal join with source %s, and a new snapshot contains only the latest version of each row", o.name, o.versionedCDC[0]),
				"put new queries in a separate pipeline, add --backfill and --allow-dropped-state to recompute the join from the latest versions, " +
					"or add only --allow-dropped-state to apply the change to new input",
			}
		}
	}
	return nil
}

// checkSnapshots records the CDC sources whose new snapshot differs from what the original pipeline has applied to its
// sinks. It returns an *obstacle if the original pipeline cannot reach the position of a snapshot.
func (p *planned) checkSnapshots(b *rebuild) error {
	if !pipelines.AnyOperator(p.oldGraph, backfill.IsCDC) {
		return nil
	}
	if p.old.Job.State == catalog.JobFailed {
		return &obstacle{
			"a backfill of sinks requires the current query to keep reading its CDC sources until the cutover, but the pipeline has failed",
			"fix the cause, for example by undoing a schema change, and resume the pipeline first, or run the query as a new pipeline that writes to an empty destination",
		}
	}
	if p.old.Desired == catalog.DesiredStopped {
		b.warn("if a column that it reads was renamed or dropped, cancel the backfill and undo that change first",
			"the cutover requires the previous query of pipeline %s to read its CDC sources up to the new snapshot", p.old.Name)
	}
	for _, o := range p.oldGraph.Operators() {
		var reason string
		switch loss := b.progress.Sources[o.ID].Loss; {
		case !backfill.IsCDC(o):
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
		if !b.acceptsLoss && backfill.IsCDC(o) && b.lost[lineage.ConnectorOf(o).Location()] == "" {
			b.Lossless = append(b.Lossless, o.ID)
		}
	}
}

// warnOfSkippedDeletes adds a warning if an update in place gives an existing sink the rows of a new snapshot.
func (p *planned) warnOfSkippedDeletes(o outcome) {
	if o.Kind != sink.Kind || o.previous == nil || !slices.ContainsFunc(o.previous.upstream, backfill.IsCDC) {
		return
	}
	for _, u := range o.upstream {
		if backfill.IsCDC(u) && (!p.hasRead(u.ID) || slices.Contains(p.discarded, u.ID)) {
			p.warn("to remove these rows, empty the destination and run the query as a new pipeline",
				"source %s starts over with a new snapshot, so %s keeps the rows that were deleted between the last checkpoint and that snapshot", p.sourceName(u.ID), o.name)
		}
	}
}

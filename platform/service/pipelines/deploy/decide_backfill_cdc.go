package deploy

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/raftmeta/catalog"
)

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
func (b *rebuild) checkSnapshots() error {
	if !pipelines.AnyOperator(b.oldGraph, sourcebound.IsCDC) {
		return nil
	}
	if b.old.Job.State == catalog.JobFailed {
		return &obstacle{
			"a backfill of sinks requires the current query to keep reading its CDC sources until the cutover, but the pipeline has failed",
			"fix the cause, for example by undoing a schema change, and resume the pipeline first, or run the query as a new pipeline that writes to an empty destination",
		}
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
		if !b.acceptsLoss && sourcebound.IsCDC(o) && b.lost[lineage.ConnectorOf(o).Location()] == "" {
			b.Lossless = append(b.Lossless, o.ID)
		}
	}
}

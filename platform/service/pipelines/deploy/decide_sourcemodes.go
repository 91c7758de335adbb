package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/sourcebound"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// checkSourceModes rejects a change after which a source cannot continue from its stored positions. A backfill does not
// help, because it uses those positions too.
func (p *plan) checkSourceModes(ctx context.Context, blobs blob.Store) error {
	if p.acceptsLoss || !p.continuesState() || p.resetsPositions() {
		return nil
	}
	for _, after := range p.Graph.Operators() {
		_, before, existed := p.oldGraph.Operator(after.ID)
		if after.Kind != source.Kind || !existed {
			continue
		}
		reason := changedSourceMode(before, after, unknownProgress)
		if reason != "" && p.saved != nil {
			read, err := savedProgress(ctx, blobs, p.saved, after.ID)
			if err != nil {
				return fmt.Errorf("apply pipeline %s: read the offsets of source %s: %w", p.name(), after.ID, err)
			}
			reason = changedSourceMode(before, after, read)
		}
		if reason != "" {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "cannot apply pipeline %s: %s", p.name(), reason),
				"run the file as a new pipeline that writes to empty destinations, or add --allow-dropped-state to accept this")
		}
	}
	return nil
}

// sourceProgress reports whether a source has splits that it is reading, and splits that it has read to their end.
type sourceProgress struct{ reading, ended bool }

// unknownProgress applies without a savepoint, because the pipeline can run until the update takes effect.
var unknownProgress = sourceProgress{reading: true, ended: true}

func savedProgress(ctx context.Context, blobs blob.Store, saved *snapshot.Manifest, id string) (sourceProgress, error) {
	var items []snapshot.Item
	for _, ref := range saved.Items(id, snapshot.KindSplit) {
		item, err := snapshot.OpenItem(ctx, blobs, ref)
		if err != nil {
			return unknownProgress, err
		}
		items = append(items, item)
	}
	progress, err := source.ProgressOf(items)
	splits := slices.Collect(maps.Values(progress.Splits))
	return sourceProgress{
		reading: slices.ContainsFunc(splits, func(b source.Bound) bool { return !b.Ended }),
		ended:   slices.ContainsFunc(splits, func(b source.Bound) bool { return b.Ended }),
	}, err
}

// changedSourceMode describes why the positions of a source have another meaning after a change, or returns "".
func changedSourceMode(before, after *jobgraph.Operator, read sourceProgress) string {
	was, is := lineage.ConnectorOf(before), lineage.ConnectorOf(after)
	if was.Location() != is.Location() || !read.reading && !read.ended {
		return ""
	}
	old, now := was.Settings(), is.Settings()
	if !read.reading { // the key of a scan determines only the positions within its splits
		delete(old, "key")
		delete(now, "key")
	}
	if option := old.Changed(now, connector.RoleProgress); option != "" {
		return "source " + after.ID + " cannot continue from its offsets and would read its input again, because option " + option + " has changed"
	}
	removed := func(option string) bool { return strings.HasSuffix(option, "bounded") && !now.Has(option) } // a hybrid source has a prefix
	if read.ended && (slices.ContainsFunc(slices.Collect(maps.Keys(old)), removed) || sourcebound.IsBounded(before) && !sourcebound.IsBounded(after)) {
		return "source " + after.ID + " would not read new records, because it was bounded when the pipeline started"
	}
	return ""
}

package deploy

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A finished source that feeds final results is sealed: it ignores later files and records; see package source. Only an
// explicit backfill reads them, because it computes those results again.

const sealedFormat = "source %s has finished and its results are final, so it does not read files or records that were added since"

// sealedSourceWarnings returns a warning for each source of a finished pipeline that stays sealed.
func (p *plan) sealedSourceWarnings() (found warnings) {
	if p.old == nil || p.old.Job.State != catalog.JobFinished || p.savepoint != nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(registry.SourcesOfFinalResults(p.Graph))) {
		if p.hasRead(id) && !slices.Contains(p.discarded, id) {
			found.add("to include them, apply the unchanged file with --backfill", sealedFormat, p.sourceName(id))
		}
	}
	return found
}

// unsealSources lets an explicit backfill read the current contents of sealed sources. The previous queries still read only
// the original input, so that maintained sinks receive the difference. An append-only sink cannot, which requires consent.
func (b *rebuild) unsealSources() {
	for _, id := range slices.Sorted(maps.Keys(registry.SourcesOfFinalResults(b.Graph))) {
		name := b.sourceName(id)
		if !source.Finished(b.progress.Sources[b.Sources[name]].Splits) {
			continue
		}
		appending := slices.IndexFunc(b.outcomes, func(o outcome) bool { return o.appendOnly() && slices.Contains(o.input.Sources, id) })
		switch {
		case !b.explicit:
			if b.old.Job.State == catalog.JobFinished {
				b.warnings.add("to include them, apply the unchanged file with --backfill", sealedFormat, name)
			}
			continue
		case appending >= 0 && !b.acceptsLoss:
			b.warnings.add("add --allow-dropped-state to include them in all results except the append-only "+b.outcomes[appending].name, sealedFormat, name)
			continue
		case appending >= 0:
			b.warnings.add("", "the append-only %s does not receive the output for files or records that were added to source %s after it had finished", b.outcomes[appending].name, name)
		}
		b.Sources[name], b.unsealed = "", append(b.unsealed, id)
	}
}

// readsUnsealed reports whether a result can have more input than in the original pipeline.
func (b *rebuild) readsUnsealed(o outcome) bool {
	return slices.ContainsFunc(b.unsealed, func(id string) bool { return slices.Contains(o.input.Sources, id) })
}

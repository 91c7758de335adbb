package changesets

import (
	"context"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// sameVersion reports whether two entries, which can be nil, have the same versionOf.
func sameVersion(a, b *catalog.Pipeline) bool { return a == b || versionOf(a) == versionOf(b) }

// checkCurrent returns catalog.ErrStale if a definition has changed since the plan was made, or a pipeline that is connected to it.
// involved contains the objects that the plan changes or reads. Unrelated deployments therefore cannot starve a change set.
func (p *plan) checkCurrent(ctx context.Context, involved, changes []catalog.Object) error {
	now := p.Deploy.Catalog()
	stale := problem.Refuse(catalog.ErrStale, "the objects of namespace %s were changed concurrently; retry", p.Namespace)
	if !slices.Equal(slices.Collect(p.before.Tables(p.Namespace)), slices.Collect(now.Tables(p.Namespace))) {
		return stale
	}
	if p.isolated {
		return nil
	}
	others := slices.Concat(versionsOnlyIn(p.before, now, p.Namespace), versionsOnlyIn(now, p.before, p.Namespace))
	if len(others) == 0 {
		return nil
	}
	changes, hasFunctions, err := p.withTopics(ctx, changes)
	if err != nil {
		return err
	}
	for _, other := range others {
		id := catalog.ObjectOf(catalog.ObjectPipeline, other.Name)
		e, err := p.edgesOf(ctx, p.Deploy.Service, other)
		// The job graph of a deleted pipeline can be gone.
		if n := p.byID[id]; err != nil || n != nil && (!n.Dependent || n.GetOutcome() != weirv1.ObjectChange_OUTCOME_UNSPECIFIED) || hasFunctions && e.hasFunctions ||
			intersect(e.views, involved) || intersect(slices.Concat(e.uses, e.resources), changes) {
			return stale
		}
	}
	return nil
}

// versionsOnlyIn returns the pipelines of a catalog whose definition another one does not have.
func versionsOnlyIn(a, b *catalog.State, namespace string) (only []*catalog.Pipeline) {
	for p := range a.Pipelines(namespace) {
		if other, _ := b.PipelineNamed(namespace, p.Name); !p.Succeeded && (!sameVersion(p, other) || other.Succeeded) {
			only = append(only, p)
		}
	}
	return only
}

// withTopics adds the topics that the rebuilt pipelines write to some objects. It also reports whether the plan concerns stateful
// functions, whose types are unique in a namespace.
func (p *plan) withTopics(ctx context.Context, objects []catalog.Object) (_ []catalog.Object, hasFunctions bool, _ error) {
	objects = slices.Clone(objects)
	for n := range p.changes() {
		if hasFunctions = hasFunctions || n.isSchedule(); n.change == nil {
			continue
		}
		next, _ := p.draft.Catalog().PipelineNamed(p.Namespace, n.GetName())
		u, err := p.draft.UsesOf(ctx, next)
		if err != nil {
			return nil, false, err
		}
		if hasFunctions = hasFunctions || u.HasFunctions(); n.change.Rebuilds() {
			objects = append(objects, topicObjects(u.Writes)...)
		}
	}
	return objects, hasFunctions, nil
}

func intersect(a, b []catalog.Object) bool {
	return slices.ContainsFunc(a, func(o catalog.Object) bool { return slices.Contains(b, o) })
}

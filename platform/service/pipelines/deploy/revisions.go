package deploy

import (
	"context"
	"fmt"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// pastRevisions returns the retained revisions of a pipeline, oldest first. They always include the current one.
func pastRevisions(state *catalog.State, p *catalog.Pipeline) []*catalog.PastRevision {
	kept := slices.Collect(state.PastRevisions(p.UID))
	if len(kept) == 0 || !p.Current.Covers(kept[len(kept)-1].Number()) {
		kept = append(kept, &catalog.PastRevision{UID: p.UID, Revision: p.Current})
	}
	return kept
}

// Revisions lists a pipeline's revisions with their authors and changes.
func (s *Service) Revisions(ctx context.Context, r *weirv1.ListRevisionsRequest) (*weirv1.ListRevisionsResponse, error) {
	p, err := s.Find("list revisions of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	state, out := s.Catalog(), &weirv1.ListRevisionsResponse{}
	var before *catalog.PastRevision
	from := ""
	for _, k := range pastRevisions(state, p) {
		file, err := s.StoredText(ctx, k.Revision.Graph, k.Revision.Spec)
		if err != nil {
			return nil, fmt.Errorf("cannot read the file for revision %d of pipeline %s: %w", k.Number(), p.Name, err)
		}
		m := &weirv1.PipelineRevision{
			Revision: k.Number(), Applied: pipelines.Timestamp(k.Revision.Applied), Modules: pipelines.ModuleReferences(state, p.Namespace, k.Revision.Modules),
			Parallelism: uint32(k.Revision.Slots()), Current: p.Current.Covers(k.Number()), RollbackTo: k.Again, Canary: uint32(k.Revision.Canary),
		}
		if k.By != auth.Loopback {
			m.By = k.By
		}
		if k.Failed != nil {
			m.Failed, m.FailedAt = s.status.FailureText(ctx, k.Failed), pipelines.Timestamp(k.Failed.At)
		}
		if before != nil {
			m.Changes = revisionChanges(state, p.Namespace, &before.Revision, &k.Revision, from, string(file))
		}
		before, from = k, string(file)
		if r.GetRevision() != 0 && r.GetRevision() != k.Number() {
			continue
		}
		if r.GetRevision() != 0 {
			m.File = string(file)
		}
		out.Revisions = append(out.Revisions, m)
	}
	if len(out.Revisions) == 0 {
		return nil, notKept("list revisions of", p, r.GetRevision())
	}
	slices.Reverse(out.Revisions)
	return out, nil
}

func notKept(what string, p *catalog.Pipeline, revision uint64) error {
	return problem.Hint(problem.Refuse(catalog.ErrNotFound, "%s pipeline %s: revision %d is not retained; Weir keeps the last %d revisions", what, p.Name, revision, catalog.MaxRevisions),
		"weir pipeline revisions %s lists the retained revisions", p.Name)
}

// revisionChanges describes how a revision differs from the previous one: the lines of its file, and changes outside the file.
func revisionChanges(state *catalog.State, namespace string, was, is *catalog.Revision, from, to string) []string {
	lines := fileLines(from, to)
	versions := map[string]catalog.Digest{}
	for _, d := range was.Modules {
		versions[pipelines.ModuleName(state, namespace, d)] = d
	}
	for _, d := range is.Modules {
		name := pipelines.ModuleName(state, namespace, d)
		if before, ok := versions[name]; ok && before != d {
			lines = append(lines, fmt.Sprintf("~ module %s: changed from %s to %s", name, before.Short(), d.Short()))
		}
	}
	if a, b := was.Slots(), is.Slots(); a != b && len(lines) == 0 && (was.Load == nil || is.Load == nil) { // ignore autoscaling
		lines = append(lines, fmt.Sprintf("~ parallelism: changed from %d to %d", a, b))
	}
	return lines
}

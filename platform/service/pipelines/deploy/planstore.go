package deploy

import (
	"context"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// keepPlan stores a graph and, beside it, the plan that it was made of. The caller holds
// naming until the catalog names the graph.
func (s *Service) keepPlan(ctx context.Context, p *planned) error {
	b, err := pipelinespec.Store(p.File)
	if err != nil {
		return err
	}
	if p.built != nil {
		if err := s.PutObject(ctx, objects.Graph(p.built.Digest), p.built.Encoded); err != nil {
			return err
		}
	}
	return together(
		func() error { return s.PutObject(ctx, objects.Graph(p.graph), p.encoded) },
		func() error { // another version may have stored another plan for the same graph
			return blob.PutVerified(ctx, s.Options.Blobs, objects.Plan(p.graph, p.spec), b, func(stored []byte) bool {
				_, err := pipelinespec.Stored(stored)
				return err == nil
			})
		},
	)
}

// kept gives a file as it was planned for a graph that is gone on from: another build
// might make other operators of the same text, and these would begin without state. It
// is the given file if the text has changed since, or if that plan cannot be read.
func (s *Service) kept(ctx context.Context, file *pipelinespec.Pipeline, text []byte, graph, spec catalog.Digest) *pipelinespec.Pipeline {
	if spec != jobgraph.DigestOf(text) {
		return file
	}
	b, err := blob.ReadRange(ctx, s.Options.Blobs, objects.Plan(graph, spec), 0, -1)
	if err != nil {
		return file
	}
	stored, err := pipelinespec.Stored(b)
	if err != nil || stored.PlanVersion != file.PlanVersion {
		return file
	}
	stored.Namespace = file.Namespace
	return stored
}

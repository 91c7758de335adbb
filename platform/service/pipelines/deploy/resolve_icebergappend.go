package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planversion"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// keepAppending parses a script again, so that the primary keys of its Iceberg sinks do not cause upserts, if the
// revision with the given graph and text digest appends despite such a key. Release de01b096 planned that way, and
// upserts would replace the history that the pipeline has written (ADR 110).
func (s *Service) keepAppending(ctx context.Context, file *pipelinespec.Pipeline, text []byte, before *jobgraph.Graph, spec catalog.Digest) (*pipelinespec.Pipeline, error) {
	appending := appendingIcebergOperators(before)
	if appending == 0 || icebergSinks(file, true) == 0 || !frontend.IsSQL(text) {
		return file, nil
	}
	earlier, err := s.ReadObject(ctx, objects.File(spec), spec)
	if err != nil {
		return nil, fmt.Errorf("cannot read the pipeline file of the previous revision: %w", err)
	}
	namespace := file.Namespace.Value
	switch declared, err := s.compile(ctx, namespace, frontend.ParseMetered, earlier, planversion.Of(before)); {
	case err == nil && icebergSinks(declared, false) >= appending:
		return file, nil // the sinks that append had no key
	case err != nil && !errors.As(err, new(*pipelines.ProblemsError)):
		return nil, err
	}
	kept, err := s.compile(ctx, namespace, frontend.ParseAppending, text, file.Version())
	if err != nil {
		return nil, err
	}
	kept.Namespace = file.Namespace
	return kept, nil
}

// icebergSinks counts the Iceberg sinks that have a key, or that have none.
func icebergSinks(file *pipelinespec.Pipeline, keyed bool) (n int) {
	for i := range file.Sinks {
		if s := &file.Sinks[i]; connectors.SinkCapabilities(s.Connector.Value).IgnoredKeys && (s.Key.Value != "") == keyed {
			n++
		}
	}
	return n
}

func appendingIcebergOperators(g *jobgraph.Graph) (n int) {
	for _, o := range g.Operators() {
		if c := lineage.ConnectorOf(o); c.SinkCapabilities().IgnoredKeys && c.Options["key"] == nil {
			n++
		}
	}
	return n
}

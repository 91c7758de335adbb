package conntest

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// tableConnectors write to destinations that have their own columns.
var tableConnectors = []string{"postgres", "mysql", "jdbc", "iceberg"}

// CheckDestination returns an error if a sink writes to a table and would fail permanently when it opens. It writes
// nothing, and accepts a destination that is only unavailable.
func (s *Service) CheckDestination(ctx context.Context, namespace string, sink *jobgraph.Operator) error {
	t := s.trial(sink)
	if t == nil || !slices.Contains(tableConnectors, t.Connector) {
		return nil
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: namespace, Once: true}), patience)
	defer cancel()
	if err := panics.Catch(func() error { return t.reach(ctx) }); errors.Is(err, connector.ErrPermanent) {
		return errors.New(s.options.Hide(connector.Plain(err)))
	}
	return nil
}

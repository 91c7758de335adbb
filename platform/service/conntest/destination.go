package conntest

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// CheckDestination returns an error if a sink writes to a table and would fail permanently when it opens. It writes
// nothing, and accepts a destination that is only unavailable.
func (s *Service) CheckDestination(ctx context.Context, namespace string, sink *jobgraph.Operator) error {
	t := s.trial(sink)
	if t == nil || !connectors.SinkCapabilities(t.Connector).ChecksColumns {
		return nil
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: namespace, Once: true}), patience)
	defer cancel()
	if err := panics.Catch(func() error { return t.reach(ctx) }); errors.Is(err, connector.ErrPermanent) {
		return errors.New(s.options.Hide(connector.Plain(err)))
	}
	return nil
}

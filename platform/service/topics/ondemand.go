package topics

import (
	"context"
	"errors"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// CreateIfMissing creates a topic for a running pipeline, unless it exists. It returns catalog.ErrInvalid if retrying does not help.
func (s *Service) CreateIfMissing(ctx context.Context, namespace, name string, partitions int) error {
	if t, ok := s.options.Node.View().Topic(Namespace(namespace), name); ok {
		if t.System != "" {
			return problem.Refuse(catalog.ErrInvalid, "%s is a system topic", name)
		}
		return nil
	}
	_, err := s.Create(ctx, &weirv1.CreateTopicRequest{Namespace: namespace, Name: name, Partitions: uint32(partitions)})
	for _, permanent := range []error{catalog.ErrLimit, catalog.ErrTooLarge, jetstream.ErrTopicExists, jetstream.ErrSizeRequired} {
		if errors.Is(err, permanent) {
			return problem.Refuse(catalog.ErrInvalid, "%v", err)
		}
	}
	if errors.Is(err, catalog.ErrExists) {
		return nil
	}
	return err
}

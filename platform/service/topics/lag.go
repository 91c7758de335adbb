package topics

import (
	"context"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// Lag estimates the number of records in a topic after the given positions.
func (s *Service) Lag(ctx context.Context, namespace, name string, at map[string]connector.Position) (uint64, error) {
	t, err := s.find("get the lag of", namespace, name)
	if err != nil {
		return 0, err
	}
	return jetstream.Lag(ctx, s.options.Conn, Convert(t), at)
}

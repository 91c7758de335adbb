package topics

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/topics/jetstream"
)

// The arguments of Scan.
type (
	Range   = jetstream.Range
	Message = jetstream.Message
)

// errStop ends a scan early.
var errStop = errors.New("enough")

// Scan passes the messages of a shard to take, in order, until the range ends, ctx ends or take returns an error.
func (s *Service) Scan(ctx context.Context, t jetstream.Topic, r Range, take func(Message) error) error {
	t = t.Normalize()
	if err := jetstream.Verify(ctx, s.options.Conn, t); err != nil {
		return s.explain(err)
	}
	if empty, err := jetstream.Empty(ctx, s.options.Conn, t); err != nil || empty && r.UntilEnd {
		return err
	}
	if err := jetstream.ScanMessages(ctx, s.options.Conn, t, r, take); !errors.Is(err, errStop) {
		return err
	}
	return nil
}

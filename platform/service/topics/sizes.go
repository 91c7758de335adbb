package topics

import (
	"context"
	"errors"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// sizesTimeout limits how long a listing waits for NATS.
const sizesTimeout = 3 * time.Second

// addSizes sets the size of each topic whose streams answer in time.
func (s *Service) addSizes(ctx context.Context, topics []*weirv1.Topic) {
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	var requests sync.WaitGroup
	slots := make(chan struct{}, reconcileAtOnce)
	for _, out := range topics {
		topic, ok := s.Topic(out.GetNamespace(), out.GetName())
		if !ok || ctx.Err() != nil {
			continue
		}
		slots <- struct{}{}
		requests.Go(func() {
			defer func() { <-slots }()
			if at, err := jetstream.Stand(ctx, s.options.Conn, topic.Normalize()); err == nil || topic.Late && errors.Is(err, jetstream.ErrNoTopic) {
				out.Bytes = &at.Bytes
			}
		})
	}
	requests.Wait()
}

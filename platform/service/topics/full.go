package topics

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// fullFor is how long a rejected write is reported if nothing is published to the topic afterward.
const fullFor = 5 * time.Minute

// lastRejection is the most recent write that NATS rejected for lack of storage.
type lastRejection struct {
	mu    sync.Mutex
	topic string
	at    time.Time
}

// noteWrite records the outcome of a write through the API.
func (s *Service) noteWrite(t *catalog.Topic, err error) {
	r := &s.rejection
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case errors.Is(err, jetstream.ErrFull) && !errors.Is(err, jetstream.ErrLocalFull):
		r.topic, r.at = catalog.Key(t.Namespace, t.Name), s.options.Clock()
	case err == nil && r.topic != "" && r.topic == catalog.Key(t.Namespace, t.Name):
		r.topic = ""
	}
}

// Full describes a recent write that NATS rejected for lack of storage, or returns an empty string.
func (s *Service) Full() string {
	r := &s.rejection
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.topic == "" || s.options.Clock().Sub(r.at) > fullFor {
		return ""
	}
	return fmt.Sprintf("NATS has no storage space left, and rejected records for topic %s at %s", r.topic, r.at.UTC().Format(time.RFC3339))
}

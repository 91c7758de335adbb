package jetstream

import (
	"sync"
	"testing"
)

// Many callers send requests concurrently, and each records what the stream contained at the time of its request.
func TestSharedResponsesAreNotOlderThanTheirRequests(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 1})
	js := natsJS(t, nc)
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			for range 50 {
				ack, err := js.Publish(t.Context(), "t.key", []byte("x"))
				if err != nil {
					t.Error(err)
					return
				}
				s, err := topic.streamInfo(t.Context(), nc)
				if err != nil || s.last < ack.Sequence {
					t.Errorf("the stream ends at %d, %v; %d was stored before", s.last, err, ack.Sequence)
					return
				}
			}
		})
	}
	all.Wait()
	streams.mu.Lock()
	defer streams.mu.Unlock()
	for of := range streams.open {
		if of.nc == nc {
			t.Errorf("a question about %s is left over", of.stream)
		}
	}
}

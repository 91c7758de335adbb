package embednats

import (
	"maps"
	"sync"
	"time"
)

const (
	// responseWait is how long a relay remembers a request that has no response.
	responseWait = 2 * time.Minute
	// awaitedBytes is the memory of such a request, without its subjects.
	awaitedBytes = 256
)

// awaitedResponses has the holds for the responses to a client's requests. Only a response activates one, so a request without
// permission causes no work. They count as bytes in transit, which limits their number.
type awaitedResponses struct {
	mu      sync.Mutex
	byReply map[string][]awaitedResponse
	sweptAt time.Time
}

type awaitedResponse struct {
	hold  hold
	bytes int64
	since time.Time
}

// await registers the hold for the next message to a reply subject.
func (r *relay) await(reply string, subjectBytes int, h hold) {
	a, now := &r.awaited, time.Now()
	added := int64(awaitedBytes + subjectBytes + len(reply))
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byReply == nil {
		a.byReply, a.sweptAt = map[string][]awaitedResponse{}, now
	}
	a.byReply[reply] = append(a.byReply[reply], awaitedResponse{h, added, now})
	if now.Sub(a.sweptAt) > responseWait {
		a.sweptAt = now
		maps.DeleteFunc(a.byReply, func(_ string, waiting []awaitedResponse) bool {
			expired := now.Sub(waiting[len(waiting)-1].since) > responseWait
			for i := 0; expired && i < len(waiting); i++ {
				added -= waiting[i].bytes
			}
			return expired
		})
	}
	r.port.hold(r, added)
}

// responded returns the hold for a message to a subject, or nil.
func (r *relay) responded(subject []byte) hold {
	a := &r.awaited
	a.mu.Lock()
	defer a.mu.Unlock()
	waiting := a.byReply[string(subject)]
	switch len(waiting) {
	case 0:
		return nil
	case 1:
		delete(a.byReply, string(subject))
	default:
		a.byReply[string(subject)] = waiting[1:]
	}
	r.port.hold(r, -waiting[0].bytes)
	return waiting[0].hold
}

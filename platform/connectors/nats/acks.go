package nats

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// detectTimeout bounds the search for streams, which gets no response if the user lacks the permission.
const detectTimeout = 2 * time.Second

// storedSubjects finds the subjects for which a sink without the wait_for_ack option can expect acknowledgments.
type storedSubjects struct {
	mu    sync.Mutex
	known []string // used while JetStream is unavailable
}

// detect returns the subjects of the streams that overlap with a pattern. It uses its own connection, because a missing
// permission would remain the last error of the publishing one.
func (d *storedSubjects) detect(ctx context.Context, s *server, pattern string) ([]string, error) {
	nc, err := s.connect(s.dial)
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	js, err := jsdomain.New(nc)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, detectTimeout)
	defer cancel()
	var found []string
	streams := js.ListStreams(ctx, jetstream.WithStreamListSubject(pattern))
	for info := range streams.Info() {
		if !info.Config.NoAck {
			found = append(found, info.Config.Subjects...)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := streams.Err(); err == nil || errors.Is(err, jetstream.ErrEndOfData) {
		d.known = found
	}
	return d.known, nil
}

// expectsAck reports whether the sink waits for a stream to store the messages of a subject.
func (o *outbox) expectsAck(subject string) bool {
	return o.detected == nil || slices.ContainsFunc(o.detected, func(pattern string) bool { return matches(pattern, subject) })
}

func matches(pattern, subject string) bool {
	for want := range strings.SplitSeq(pattern, ".") {
		var token string
		switch token, subject, _ = strings.Cut(subject, "."); {
		case token == "":
			return false
		case want == ">":
			return true
		case want != "*" && want != token:
			return false
		}
	}
	return subject == ""
}

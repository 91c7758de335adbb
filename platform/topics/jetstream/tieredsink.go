package jetstream

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/topicarchive"
)

// headerAnchor marks a frame without rows, which is the only message that a writer publishes to an empty subject of a tiered
// stream. Trimming empties a subject again and again, so a chunk that expected that state could be stored twice. A chunk
// that expects the sequence of an anchor cannot.
const headerAnchor = "Weir-Anchor"

// writerEnd is the state of a writer's subject in the log.
type writerEnd struct {
	last    stored // the last chunk, if found
	found   bool
	expect  uint64                // the last sequence of the subject in the stream
	archive *topicarchive.Archive // set if the stream is tiered and has no chunk
}

func (t Topic) writerEnd(ctx context.Context, nc *nats.Conn, subject string) (end writerEnd, err error) {
	m, ok, err := t.message(ctx, nc, messageQuery{Last: subject})
	if end.expect = m.Sequence; err != nil || ok && m.headers().Get(headerAnchor) == "" {
		end.last, end.found = m, ok
		return end, err
	}
	if end.archive, err = t.archiveFrom(ctx, nc, 0); end.archive != nil {
		var mark topicarchive.Mark
		mark, end.found = end.archive.Marks[subject]
		end.last = stored{Sequence: mark.Sequence, Time: time.Unix(0, mark.TimeNanos), decoded: nats.Header{headerTxn: {mark.Value}}}
	}
	return end, err
}

// anchor publishes an anchor, unless the subject is no longer empty, and then determines the progress again.
func (r *run) anchor(ctx context.Context) error {
	data, err := frame.AppendStored(nil, newAccumulator(schema.Raw(), 0).stored(), frame.CodecNone)
	if err == nil {
		err = r.topic.awaitRoom(ctx, r.nc, r.watch, len(data), nil)
	}
	if err == nil {
		h := nats.Header{headerFrame: {frameVersion1}, headerAnchor: {"1"}, headerExpect: {"0"}}
		_, err = r.commit(ctx, &nats.Msg{Subject: r.subject, Header: h, Data: data})
	}
	if err != nil && !wrongSequence(err) {
		return err
	}
	return r.look(ctx)
}

// ErrLocalFull reports that the stream of a tiered topic has reached its size limit.
var ErrLocalFull = fmt.Errorf("%w for this topic, because its records are not moving to the object store fast enough", ErrFull)

// localFull reports whether a stream has rejected a message for its size limit. NATS has one code for all storage errors.
func localFull(err *nats_js.APIError) bool {
	const storeRejected = 10077
	return err != nil && err.ErrorCode == storeRejected && err.Description == "maximum bytes exceeded"
}

// roomTimeout limits how long a publication waits for the archiver.
const roomTimeout = 15 * time.Second

// awaitRoom applies backpressure before a message is sent to a tiered stream. A process takes only a part of the free space
// at a time, because others can publish too. sent has the caller's unacknowledged messages, and can be nil.
func (t Topic) awaitRoom(ctx context.Context, nc *nats.Conn, w *streamWatch, size int, sent *flight) error {
	if w == nil || !w.limited.Load() || w.credit.Add(-int64(size+assumedSize)) >= 0 {
		return nil
	}
	if sent != nil {
		if err := sent.flush(ctx); err != nil {
			return err
		}
	}
	for retry := (backoff.Policy{Initial: 5 * time.Millisecond, Max: 50 * time.Millisecond, Timeout: roomTimeout}).Start(); ; {
		s, err := t.streamInfo(ctx, nc)
		free := s.maxBytes - int64(s.bytes)
		if err != nil || s.maxBytes <= 0 || free >= max(s.maxBytes/4, int64(size+assumedSize)) {
			w.credit.Store((free - int64(size)) / 8)
			return nil //nolint:nilerr // the publication has its own retries for an unavailable stream
		}
		if !retry.Wait(ctx) {
			return ErrLocalFull
		}
	}
}

package jetstream

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// onceSubject returns a subject that is unique to one request, whatever ID the caller chose.
func (t Topic) onceSubject(partition int, id string) string {
	sum := sha256.Sum256([]byte(id))
	return t.root() + fmt.Sprint(partition) + ".o." + hex.EncodeToString(sum[:16])
}

// isOnceSubject reports whether PublishOnce has stored a message.
func (t Topic) isOnceSubject(subject string) bool {
	rest, ours := strings.CutPrefix(subject, t.root())
	_, rest, _ = strings.Cut(rest, ".")
	return ours && strings.HasPrefix(rest, "o.")
}

// PublishOnce stores a record with a deduplication ID and waits for the acknowledgement. While the
// stream retains the record, another with the same ID is not stored and duplicate is true. A tiered topic also remembers
// the ID for DuplicateWindow, because it can move the record out of the stream before the client retries.
func PublishOnce(ctx context.Context, nc *nats.Conn, t Topic, rec Record, id string) (duplicate bool, err error) {
	t = t.Normalize()
	r := record{key: rec.Key, value: rec.Value, timeMicros: rec.TimeMicros, headers: rec.Headers}
	if err := checkRecord(r, nc.MaxPayload()); err != nil {
		return false, fmt.Errorf("cannot publish to topic %s: %w", t.Name, err)
	}
	js, err := jsdomain.New(nc)
	if err != nil {
		return false, err
	}
	if err := t.make(ctx, nc); err != nil {
		return false, err
	}
	partition := Partition([]byte(id), t.Partitions) // the same for the same id
	if rec.Key != nil {
		partition = Partition(rec.Key, t.Partitions)
	}
	h := nats.Header{}
	setRecord(h, r, rec.timed())
	subject := t.onceSubject(partition, id)
	if t.Tiering != nil {
		if moved, err := t.hasMovedKey(ctx, nc, subject); err != nil || moved {
			return moved, err
		}
		h.Set(nats_js.MsgIDHeader, subject) // covers a move after that check
	}
	ack, err := t.publishWithRetry(ctx, js, &nats.Msg{Subject: subject, Header: h, Data: rec.Value}, true, nats_js.WithExpectLastSequencePerSubject(0))
	if api := (*nats_js.APIError)(nil); errors.As(err, &api) && api.ErrorCode == nats_js.JSErrCodeStreamWrongLastSequence {
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot publish to topic %s: %w", t.Name, err)
	}
	return ack.Duplicate, nil
}

package jetstream

import (
	"errors"
	"fmt"
	"math"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
)

// Limits on a message in addition to the server's max_payload.
const (
	// mostHeaderBytes is the maximum size of a message's headers that a stream stores.
	mostHeaderBytes = math.MaxUint16
	// markBytes is reserved for the headers that publishing adds: the chunk and transaction, the previous sequence, and padding.
	markBytes = 256
	// maxHeaderBytes is reserved for the headers of a frame's message.
	maxHeaderBytes = 4 << 10
)

// errTooLarge marks messages that the server would reject on every attempt.
var errTooLarge = errors.New("the record exceeds the maximum message size")

// tooLarge returns the error for a message that exceeds the server's limit.
func tooLarge(size int, limit int64) error {
	return fmt.Errorf("%w: the message is %d bytes long, but the NATS server's limit is %d; make the record smaller or raise max_payload", errTooLarge, size, limit)
}

// CheckRecord rejects a record that a topic with the records layout cannot store.
func CheckRecord(nc *nats.Conn, r Record) error {
	return checkRecord(record{key: r.Key, value: r.Value, headers: r.Headers}, nc.MaxPayload())
}

// checkRecord rejects a record whose message the server would reject.
func checkRecord(r record, limit int64) error {
	most := 2*len(r.key) + 2*markBytes // base64 adds a third
	for name, value := range r.headers {
		most += 2*(len(name)+len(value)) + 32
	}
	if most <= mostHeaderBytes && int64(most+len(r.value)) <= limit {
		return nil
	}
	h := nats.Header{}
	setRecord(h, r, true)
	size := headerBytes(h) + markBytes
	if size > mostHeaderBytes {
		return fmt.Errorf("%w: the record's key and headers require %d bytes of NATS message headers, but the limit is %d; shorten the key or the headers, or write to a topic with layout %s",
			errTooLarge, size, mostHeaderBytes, Frames)
	}
	if size += len(r.value); int64(size) > limit {
		return tooLarge(size, limit)
	}
	return nil
}

// refusedForGood reports whether a message was rejected because of its content, so that retrying cannot help.
func refusedForGood(err error) bool {
	var api *nats_js.APIError
	if errors.As(err, &api) {
		return api.ErrorCode == headersTooLarge || api.ErrorCode == messageTooLarge
	}
	return errors.Is(err, nats.ErrMaxPayload) || errors.Is(err, nats.ErrBadHeaderMsg)
}

// The error codes with which NATS rejects a message that is too large.
const (
	headersTooLarge nats_js.ErrorCode = 10097
	messageTooLarge nats_js.ErrorCode = 10054
)

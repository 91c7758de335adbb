// Package natslimits adapts Weir's own streams and requests to the limits that the administrator of a NATS server has set.
package natslimits

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go/jetstream"
)

// Error codes of JetStream.
const (
	noStorage    jetstream.ErrorCode = 10047
	sizeRequired jetstream.ErrorCode = 10113
	sizeTooLarge jetstream.ErrorCode = 10122
)

// minStreamBytes is the smallest size limit that CreateStream tries.
const minStreamBytes = 1 << 20

func hasCode(err error, code jetstream.ErrorCode) bool {
	api, ok := errors.AsType[*jetstream.APIError](err)
	return ok && api.ErrorCode == code
}

// SizeRequired reports whether a stream was rejected because the account requires a size limit.
func SizeRequired(err error) bool { return hasCode(err, sizeRequired) }

// CreateStream creates a stream that has no size limit, because NATS reserves the space of one in advance. If the account
// requires a limit, the stream gets fallbackBytes, or as much of that as the account allows.
func CreateStream(ctx context.Context, js jetstream.JetStream, c jetstream.StreamConfig, fallbackBytes int64) error {
	_, err := js.CreateStream(ctx, c)
	if !SizeRequired(err) {
		return err
	}
	for c.MaxBytes = fallbackBytes; ; c.MaxBytes /= 2 {
		_, err = js.CreateStream(ctx, c)
		if !hasCode(err, sizeTooLarge) && !hasCode(err, noStorage) || c.MaxBytes/2 < minStreamBytes {
			return err
		}
	}
}

// PullMaxMessages is like jetstream.PullMaxMessages, but stays within the server's max_request_batch. The server
// rejects larger requests, which the client library then repeats indefinitely.
func PullMaxMessages(c jetstream.Consumer, n int) jetstream.PullMaxMessages {
	if info := c.CachedInfo(); info != nil && info.Config.MaxRequestBatch > 0 {
		n = min(n, info.Config.MaxRequestBatch)
	}
	return jetstream.PullMaxMessages(n)
}

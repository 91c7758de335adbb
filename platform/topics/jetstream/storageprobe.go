package jetstream

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

const (
	// accountFull is the error code of a message that would exceed the account's storage limit.
	accountFull nats_js.ErrorCode = 10002

	probeMessageBytes = 16 << 10
	probeCleanup      = 2 * time.Second
)

// ProbeStorage stores a message in a temporary stream, and returns ErrFull if NATS has no room for it. An account cannot
// read the storage limits of the servers, so only a write shows that they are reached.
func ProbeStorage(ctx context.Context, nc *nats.Conn) error {
	js, err := jsdomain.New(nc)
	if err != nil {
		return err
	}
	id := rand.Text()
	config := nats_js.StreamConfig{Name: "WEIR+probe-" + id, Description: "Weir: a temporary stream of weir doctor", Subjects: []string{"_weir.storage." + id}, MaxBytes: 2 * probeMessageBytes}
	if _, err = js.CreateStream(ctx, config); err == nil {
		_, err = js.Publish(ctx, config.Subjects[0], make([]byte, probeMessageBytes))
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeCleanup)
		defer cancel()
		err = errors.Join(err, js.DeleteStream(cleanup, config.Name))
	}
	if rejected := (*nats_js.APIError)(nil); errors.As(err, &rejected) && (rejected.ErrorCode == noSpace || rejected.ErrorCode == accountFull) {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}

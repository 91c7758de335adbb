package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

// After a restart, NATS deduplicates only the messages that are still in a stream. If a tiered topic must move a record with a
// deduplication ID before DuplicateWindow has passed, the archiver therefore first stores the ID in a shared stream.
const (
	movedKeysStream = "WEIR+keys"
	movedKeysRoot   = "weir.k."
	movedKeysBytes  = 64 << 20 // if the account requires a limit
	// maxPendingKeys limits the IDs that wait for an acknowledgement.
	maxPendingKeys = 1024
)

func (t Topic) movedKeySubject(onceSubject string) string {
	return movedKeysRoot + strconv.FormatUint(t.Incarnation, 10) + "." + strings.TrimPrefix(onceSubject, internalRoot)
}

// hasMovedKey reports whether a record of PublishOnce has recently moved to the archive.
func (t Topic) hasMovedKey(ctx context.Context, nc *nats.Conn, onceSubject string) (bool, error) {
	_, found, err := Topic{Stream: movedKeysStream}.message(ctx, nc, messageQuery{Last: t.movedKeySubject(onceSubject)})
	return found, err
}

// storeMovedKeys stores the IDs of records of PublishOnce for DuplicateWindow.
func (t Topic) storeMovedKeys(ctx context.Context, nc *nats.Conn, onceSubjects []string) error {
	if len(onceSubjects) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	js, err := jsdomain.New(nc)
	if err != nil {
		return err
	}
	defer js.CleanupPublisher()
	if _, err = js.Stream(ctx, movedKeysStream); errors.Is(err, nats_js.ErrStreamNotFound) {
		err = createMovedKeys(ctx, js)
	}
	for part := range slices.Chunk(onceSubjects, maxPendingKeys) {
		if err == nil {
			err = t.publishMovedKeys(ctx, js, part)
		}
	}
	if err != nil {
		return fmt.Errorf("write to stream %s: %w", movedKeysStream, err)
	}
	return nil
}

func (t Topic) publishMovedKeys(ctx context.Context, js nats_js.JetStream, onceSubjects []string) (err error) {
	acks := make([]nats_js.PubAckFuture, len(onceSubjects))
	for i, subject := range onceSubjects {
		if acks[i], err = js.PublishAsync(t.movedKeySubject(subject), nil); err != nil {
			return err
		}
	}
	for _, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func createMovedKeys(ctx context.Context, js nats_js.JetStream) error {
	config := nats_js.StreamConfig{
		Name: movedKeysStream, Description: "Weir: recent idempotency keys of records that have moved to a topic's history", Subjects: []string{movedKeysRoot + ">"},
		Storage: nats_js.FileStorage, Replicas: sharedReplicas, MaxAge: DuplicateWindow,
	}
	err := natslimits.CreateStream(ctx, js, config, movedKeysBytes)
	if hasFewServers(err) {
		config.Replicas = 1
		err = natslimits.CreateStream(ctx, js, config, movedKeysBytes)
	}
	return err
}

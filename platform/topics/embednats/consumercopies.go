package embednats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

// copyInterval bounds the deliveries that a crash repeats for a consumer whose client requests no confirmations.
const copyInterval = time.Second

type consumerID struct{ stream, name string }

// consumerCopies stores the state of each consumer that has files, with a checksum and a sync. See storecheck.Store.CopyConsumer.
type consumerCopies struct {
	guard  *storeGuard
	pushed *pushIndex

	mu      sync.Mutex // guards the map
	entries map[consumerID]*copiedConsumer
}

// copiedConsumer has the content of a consumer's copy. Its lock lets concurrent acknowledgements share a write.
type copiedConsumer struct {
	mu     sync.Mutex
	store  server.ConsumerStore // the last one seen, which can be closed
	config []byte
	state  *server.ConsumerState // nil if there is no copy
}

func newConsumerCopies(g *storeGuard) *consumerCopies {
	return &consumerCopies{guard: g, pushed: newPushIndex(), entries: map[consumerID]*copiedConsumer{}}
}

func (c *consumerCopies) run(ctx context.Context) {
	for backoff.Sleep(ctx, copyInterval) {
		c.copyAll()
	}
}

// copyAll also precedes each stop of JetStream. It follows each start before clients are admitted, because NATS moves a
// consumer back if a power failure has lost messages that it had delivered.
func (c *consumerCopies) copyAll() {
	if !c.guard.running() {
		return
	}
	streams, _ := filestore.Streams(c.guard.launcher.get().GlobalAccount()) // adaptBlockSizes reports an error
	open := map[consumerID]bool{}
	for stream, store := range streams {
		for name, consumer := range fileConsumers(store) {
			id := consumerID{stream, name}
			open[id] = true
			c.pushed.add(stream, consumer.GetConfig())
			if err := c.copy(id, consumer); err != nil {
				c.guard.log.log.Debug("cannot copy the state of a consumer", "error", err) // NATS reports a full or failed disk
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.entries, func(id consumerID, _ *copiedConsumer) bool {
		return !open[id] && !storecheck.Store(storecheck.Stream(c.guard.dir, id.stream).ConsumerDir(id.name)).Exists()
	})
}

// fileConsumers returns the consumers by name. stream can be nil.
func fileConsumers(stream server.StreamStore) (consumers map[string]server.ConsumerStore) {
	if stream == nil {
		return nil
	}
	for _, consumer := range slices.Collect(stream.Consumers()) { // the iterator holds a lock
		if consumer.Type() == server.FileStorage {
			if consumers == nil {
				consumers = map[string]server.ConsumerStore{}
			}
			consumers[consumer.GetConfig().Name] = consumer
		}
	}
	return consumers
}

// confirm returns nil when the acknowledgements that a consumer has processed so far are durable.
func (c *consumerCopies) confirm(id consumerID) error { return c.copy(id, nil) }

// copy stores a consumer's state if that has changed. It looks the consumer up if store is nil.
func (c *consumerCopies) copy(id consumerID, store server.ConsumerStore) error {
	c.mu.Lock()
	e := c.entries[id]
	if e == nil {
		e = &copiedConsumer{}
		c.entries[id] = e
	}
	c.mu.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	err := server.ErrStoreClosed
	if store == nil {
		store = e.store
	}
	if store != nil {
		err = e.write(storecheck.Stream(c.guard.dir, id.stream), id.name, store)
	}
	if errors.Is(err, server.ErrStoreClosed) {
		if store = fileConsumers(c.guard.streamStore(id.stream))[id.name]; store == nil {
			return nil // it is in memory, or has been deleted
		}
		err = e.write(storecheck.Stream(c.guard.dir, id.stream), id.name, store)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, server.ErrStoreClosed) { // otherwise, it is being deleted
		return fmt.Errorf("copy consumer %s of stream %s: %w", id.name, id.stream, err)
	}
	return nil
}

func (e *copiedConsumer) write(stream storecheck.Store, name string, store server.ConsumerStore) error {
	// The configuration is read first, so it is not that of a later consumer with the same name.
	config, err := stream.ConsumerConfig(name)
	if err != nil && e.store == store { // NATS is updating it, or it is damaged
		config, err = e.config, nil
	}
	state, stateErr := store.State()
	if err = errors.Join(stateErr, err); err != nil || e.store == store && bytes.Equal(config, e.config) && reflect.DeepEqual(state, e.state) {
		return err
	}
	if !store.HasState() { // NATS would take an empty state for the consumer's starting position
		return nil
	}
	encoded, err := store.EncodedState() // not comparable, because it contains the current time
	if err != nil {
		return err
	}
	if err = stream.CopyConsumer(name, config, encoded); err != nil {
		state = nil
	}
	e.store, e.config, e.state = store, config, state
	return err
}

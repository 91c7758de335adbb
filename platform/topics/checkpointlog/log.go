// Package checkpointlog stores the objects of recent checkpoints in a JetStream stream; see docs/internals/commits.md.
//
// Each object has its own subject, and consists of one or more messages:
//
//	| index of the message 2 | number of messages 2 | up to 512 KiB of the object |
package checkpointlog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

const (
	// DefaultMaxBytes limits the stream. NATS reserves this amount of its storage.
	DefaultMaxBytes = 512 << 20

	maxChunkBytes  = 512 << 10 // half of the default max_payload
	headerBytes    = 4
	replicas       = 3
	appendTimeout  = 3 * time.Second
	requestTimeout = 10 * time.Second
	deleters       = 8 // concurrent requests
)

// notClustered is the error code with which a single server rejects a replicated stream.
const notClustered jetstream.ErrorCode = 10074

var errNotDurable = errors.New("NATS cannot confirm that writes are durable; set sync_interval: always in NATS and pass --nats-sync-always, use the embedded NATS server, or use a three-server cluster and omit --durability strict")

// Options configures a Log.
type Options struct {
	Conn *nats.Conn
	Disk *embednats.Disk
	// Cluster returns the ID of the Weir cluster. Clusters that share a NATS account have separate streams.
	Cluster func() string
	// Strict requires a sync even if the stream is replicated.
	Strict bool
	// SyncsAlways is set if NATS syncs every message before it acknowledges the message.
	SyncsAlways bool
	// ReadOnly returns an error while the stream may belong to another catalog with the same ID. It can be nil.
	ReadOnly func() error
	MaxBytes int64 // 0 means DefaultMaxBytes
}

// Log implements tierblob.Log on one JetStream stream per cluster. It is safe for concurrent use, and the controllers and
// workers of a cluster share the stream.
//
// Invariants:
//   - Only Delete removes an object, because a committed checkpoint can have its only copy here. A full stream rejects
//     writes, and Prepare rejects a stream whose configuration can discard messages.
//   - Append succeeds only when the object is durable. The acknowledgement suffices if NATS syncs every message, or if
//     the stream has three replicas and Options.Strict is not set. Otherwise Append waits for a sync, and fails if NATS
//     cannot confirm one.
//   - A name always has the same content. A failed Append can leave some of its messages, which Read combines with those
//     of a retry. An incomplete object is reported as not found.
//   - The stream's leader answers all reads, because a replica may lack an object whose checkpoint is already committed.
//   - Nothing is written or deleted while Options.ReadOnly returns an error, so that a copy of a cluster cannot damage
//     the checkpoints of the original.
type Log struct {
	options Options
	js      jetstream.JetStream
	opened  atomic.Pointer[stream]
}

// stream is a handle whose cached information never changes, so that goroutines can share it.
type stream struct {
	jetstream.Stream
	replicated bool // an acknowledgement suffices for durability
}

// New returns a log. It sends no request.
func New(o Options) (*Log, error) {
	if o.MaxBytes == 0 {
		o.MaxBytes = DefaultMaxBytes
	}
	if o.ReadOnly == nil {
		o.ReadOnly = func() error { return nil }
	}
	js, err := jsdomain.New(o.Conn)
	return &Log{options: o, js: js}, err
}

// Stream returns the name of the stream.
func (l *Log) Stream() string { return "WEIR+checkpoints-" + l.options.Cluster() }

func (l *Log) prefix() string { return "_weir.checkpoints." + l.options.Cluster() + "." }

// subject returns an object's subject. The name becomes one token; "~" does not occur in names.
func (l *Log) subject(name string) string { return l.prefix() + strings.ReplaceAll(name, ".", "~") }

func (l *Log) open(ctx context.Context) (*stream, error) {
	if s := l.opened.Load(); s != nil {
		return s, nil
	}
	return l.reopen(ctx)
}

func (l *Log) reopen(ctx context.Context) (*stream, error) {
	found, err := l.js.Stream(ctx, l.Stream())
	if err != nil {
		return nil, fmt.Errorf("cannot open stream %s: %w", l.Stream(), err)
	}
	s := &stream{found, found.CachedInfo().Config.Replicas >= replicas && !l.options.Strict}
	l.opened.Store(s)
	return s, nil
}

// Prepare implements tierblob.Log. A log that was full is used again only when a quarter of it is free.
func (l *Log) Prepare(ctx context.Context) error {
	if err := l.options.ReadOnly(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := l.reopen(ctx)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		if err = l.create(ctx); err == nil {
			s, err = l.reopen(ctx)
		}
	}
	if err != nil {
		return err
	}
	switch info := s.CachedInfo(); {
	case evicts(&info.Config):
		return fmt.Errorf("stream %s can discard messages; restore its original configuration", l.Stream())
	case info.Config.MaxBytes > 0 && info.State.Bytes > uint64(info.Config.MaxBytes)/4*3:
		return fmt.Errorf("stream %s uses %d bytes of its %d-byte limit: %w", l.Stream(), info.State.Bytes, info.Config.MaxBytes, blob.ErrFull)
	}
	probe := blob.LogName("probe")
	if err := l.Append(ctx, probe, nil); err != nil {
		return err
	}
	return l.Delete(ctx, []string{probe})
}

func evicts(c *jetstream.StreamConfig) bool {
	return c.Discard != jetstream.DiscardNew || c.MaxAge > 0 || c.MaxMsgsPerSubject > 0 || c.Retention != jetstream.LimitsPolicy || c.Storage != jetstream.FileStorage
}

func (l *Log) create(ctx context.Context) error {
	config := jetstream.StreamConfig{
		Name: l.Stream(), Description: "Weir: recent checkpoints; do not purge or delete", Subjects: []string{l.prefix() + "*"},
		Storage: jetstream.FileStorage, MaxBytes: l.options.MaxBytes, Discard: jetstream.DiscardNew, Replicas: replicas,
	}
	var err error
	single := !jsdomain.MayBeClustered(l.options.Conn) || l.options.Strict && !l.options.SyncsAlways
	if !single {
		_, err = l.js.CreateStream(ctx, config)
		rejected, ok := errors.AsType[*jetstream.APIError](err)
		single = ok && rejected.ErrorCode == notClustered
	}
	if single {
		if err := l.sync(ctx, time.Now()); err != nil {
			return err
		}
		config.Replicas = 1
		_, err = l.js.CreateStream(ctx, config)
	}
	if err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		return fmt.Errorf("cannot create stream %s: %w", l.Stream(), err)
	}
	return nil
}

func (l *Log) sync(ctx context.Context, begun time.Time) error {
	if l.options.SyncsAlways {
		return nil
	}
	synced, err := l.options.Disk.Synced(ctx, begun)
	if err == nil && !synced {
		return errNotDurable
	}
	return err
}

// Append implements tierblob.Log.
func (l *Log) Append(ctx context.Context, name string, data []byte) error {
	if err := l.options.ReadOnly(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, appendTimeout)
	defer cancel()
	s, err := l.open(ctx)
	if err != nil {
		return err
	}
	begun, subject := time.Now(), l.subject(name)
	chunkBytes := maxChunkBytes
	if limit := int(l.options.Conn.MaxPayload()); limit > 0 {
		chunkBytes = min(chunkBytes, limit/2)
	}
	count := max((len(data)+chunkBytes-1)/chunkBytes, 1)
	message := make([]byte, headerBytes, headerBytes+min(len(data), chunkBytes))
	binary.LittleEndian.PutUint16(message[2:], uint16(count))
	for i := range count {
		binary.LittleEndian.PutUint16(message, uint16(i))
		message = append(message[:headerBytes], data[i*chunkBytes:min((i+1)*chunkBytes, len(data))]...)
		if _, err := l.js.Publish(ctx, subject, message, jetstream.WithRetryAttempts(0)); err != nil {
			return fmt.Errorf("cannot append to stream %s: %w", l.Stream(), err)
		}
	}
	if s.replicated {
		return nil
	}
	return l.sync(ctx, begun)
}

// Read implements tierblob.Log. The stream does not allow direct gets, so its leader answers.
func (l *Log) Read(ctx context.Context, name string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := l.open(ctx)
	var data []byte
	for index, sequence := uint16(0), uint64(1); err == nil; {
		var m *jetstream.RawStreamMsg
		if m, err = s.GetMsg(ctx, sequence, jetstream.WithGetMsgSubject(l.subject(name))); err != nil {
			break
		}
		sequence = m.Sequence + 1
		if len(m.Data) < headerBytes || binary.LittleEndian.Uint16(m.Data) != index {
			continue // the object was appended again after a failure
		}
		data = append(data, m.Data[headerBytes:]...)
		if index++; index >= binary.LittleEndian.Uint16(m.Data[2:]) {
			return data, nil
		}
	}
	if errors.Is(err, jetstream.ErrMsgNotFound) || errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, blob.ErrNotFound
	}
	return nil, err
}

// Names implements tierblob.Log.
func (l *Log) Names(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := l.js.Stream(ctx, l.Stream()) // Info modifies the handle
	var info *jetstream.StreamInfo
	if err == nil {
		info, err = s.Info(ctx, jetstream.WithSubjectFilter(l.prefix()+"*"))
	}
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list stream %s: %w", l.Stream(), err)
	}
	names, prefix := make([]string, 0, len(info.State.Subjects)), l.prefix()
	for subject := range info.State.Subjects {
		names = append(names, strings.ReplaceAll(strings.TrimPrefix(subject, prefix), "~", "."))
	}
	return names, nil
}

// Delete implements tierblob.Log.
func (l *Log) Delete(ctx context.Context, names []string) error {
	if err := l.options.ReadOnly(); err != nil {
		return err
	}
	var wait sync.WaitGroup
	errs := make([]error, min(deleters, len(names)))
	for i := range errs {
		wait.Go(func() {
			for n := i; n < len(names) && errs[i] == nil; n += len(errs) {
				errs[i] = l.purge(ctx, names[n])
			}
		})
	}
	wait.Wait()
	return errors.Join(errs...)
}

func (l *Log) purge(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := l.open(ctx)
	if err == nil {
		err = s.Purge(ctx, jetstream.WithPurgeSubject(l.subject(name)))
	}
	if err != nil {
		return fmt.Errorf("cannot delete %s from stream %s: %w", name, l.Stream(), err)
	}
	return nil
}

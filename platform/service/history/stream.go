package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

// The settings of the history stream, which is created when the first page is stored.
const (
	Stream  = "WEIR+history"
	subject = "weir.history"
	kept    = (coarseStep*coarseKept + 3600) * time.Second
	// maxPages bounds the stream, because JetStream would reserve a limit in bytes up front.
	maxPages      = 1 << 14
	copies        = 3 // on a NATS cluster
	askLimit      = 10 * time.Second
	readAhead     = 64
	fallbackBytes = 64 << 20         // the size limit if the NATS account requires one
	forgotten     = 30 * time.Second // after which NATS deletes an inactive consumer
)

// stream is a Log in JetStream.
type stream struct{ nc *nats.Conn }

// OpenLog returns the history log of a cluster. It sends no request.
func OpenLog(nc *nats.Conn) Log { return stream{nc} }

// Append implements Log.
func (s stream) Append(ctx context.Context, page []byte) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	js, err := jsdomain.New(s.nc)
	if err != nil {
		return 0, err
	}
	stored, err := js.Publish(ctx, subject, page, jetstream.WithRetryAttempts(0))
	if errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, nats.ErrNoResponders) {
		if err = create(ctx, js, jsdomain.MayBeClustered(s.nc)); err == nil {
			stored, err = js.Publish(ctx, subject, page)
		}
	}
	if err != nil {
		return 0, fmt.Errorf("cannot store the pipeline history: %w", err)
	}
	return stored.Sequence, nil
}

// Drop implements Log.
func (s stream) Drop(ctx context.Context, page uint64) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	js, err := jsdomain.New(s.nc)
	if err != nil {
		return err
	}
	of, err := js.Stream(ctx, Stream)
	if err == nil {
		err = of.DeleteMsg(ctx, page)
	}
	if err != nil {
		return fmt.Errorf("cannot delete a page of the pipeline history: %w", err)
	}
	return nil
}

func create(ctx context.Context, js jetstream.JetStream, clustered bool) error {
	c := jetstream.StreamConfig{
		Name: Stream, Description: "Weir: pipeline metrics of the last day", Subjects: []string{subject}, Storage: jetstream.FileStorage,
		MaxAge: kept, MaxMsgs: maxPages, Discard: jetstream.DiscardOld, Compression: jetstream.S2Compression, Replicas: 1,
	}
	if clustered {
		c.Replicas, c.Compression = copies, jetstream.NoCompression // a crash can corrupt a compressed replica; see ADR 184
	}
	err := natslimits.CreateStream(ctx, js, c, fallbackBytes)
	var refused *jetstream.APIError
	if errors.As(err, &refused) && c.Replicas > 1 && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		c.Replicas = 1
		err = natslimits.CreateStream(ctx, js, c, fallbackBytes)
	}
	if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		return nil // another server created it first, or its limits were changed
	}
	return err
}

// Read implements Log.
func (s stream) Read(ctx context.Context, take func(page []byte) error) error {
	js, err := jsdomain.New(s.nc)
	if err != nil {
		return err
	}
	asked, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	c, err := js.OrderedConsumer(asked, Stream, jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverAllPolicy, InactiveThreshold: forgotten})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the pipeline history: %w", err)
	}
	if c.CachedInfo().NumPending == 0 {
		return nil
	}
	messages, err := c.Messages(natslimits.PullMaxMessages(c, readAhead))
	if err != nil {
		return fmt.Errorf("cannot read the pipeline history: %w", err)
	}
	defer messages.Stop()
	for {
		if err := next(ctx, messages, take); err != nil {
			if errors.Is(err, errEnough) {
				return nil
			}
			return fmt.Errorf("cannot read the pipeline history: %w", err)
		}
	}
}

// next reads one page. It returns errEnough after the last one.
func next(ctx context.Context, messages jetstream.MessagesContext, take func(page []byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	m, err := messages.Next(jetstream.NextContext(ctx))
	if err != nil {
		return err
	}
	at, err := m.Metadata()
	if err == nil {
		err = take(m.Data())
	}
	if err == nil && at.NumPending == 0 {
		err = errEnough
	}
	return err
}

package usage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

// The settings of the usage stream, which is created when the first totals are stored.
const (
	Stream = "WEIR+usage"
	root   = "weir.usage."
	// Kept is the retention of usage totals, and MaxPages the maximum number of messages, each with up to 64 pipelines.
	// The oldest are deleted first. A limit in bytes would reserve that storage up front.
	Kept     = 35 * 24 * time.Hour
	MaxPages = 1 << 17

	copies        = 3                // in a NATS cluster
	askLimit      = 10 * time.Second // the timeout of one JetStream request
	readAhead     = 64               // pages
	fallbackBytes = 64 << 20         // the size limit if the NATS account requires one
	forgotten     = 30 * time.Second // after which JetStream deletes an inactive consumer
	tries         = 3
)

// Log reads and writes the usage stream.
//
// Each page of a worker has its own subject, for which the stream keeps the last message. Writes
// are conditional on the previous message, so a delayed write cannot replace a newer one.
type Log struct {
	nc   *nats.Conn
	name string // identifies the process, and is never reused

	last map[string]uint64 // by subject: the sequence of the last page
}

// OpenLog returns a Log. It sends no request.
func OpenLog(nc *nats.Conn) *Log {
	return &Log{nc: nc, name: nats.NewInbox()[len(nats.InboxPrefix):], last: map[string]uint64{}}
}

func (b *Log) subject(hour int64, page int) string {
	return root + strconv.FormatInt(hour, 10) + "." + b.name + "." + strconv.Itoa(page)
}

// Put implements Store. One goroutine calls it.
func (b *Log) Put(ctx context.Context, hour int64, page int, text []byte) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	js, err := jsdomain.New(b.nc)
	if err != nil {
		return err
	}
	subject := b.subject(hour, page)
	for range tries {
		var ack *jetstream.PubAck
		ack, err = js.Publish(ctx, subject, text, jetstream.WithExpectLastSequencePerSubject(b.last[subject]), jetstream.WithRetryAttempts(0))
		switch {
		case err == nil:
			b.note(hour, subject, ack.Sequence)
			return nil
		case errors.Is(err, jetstream.ErrNoStreamResponse), errors.Is(err, nats.ErrNoResponders):
			err = create(ctx, js, jsdomain.MayBeClustered(b.nc))
		case isBehind(err):
			b.last[subject], err = newest(ctx, js, subject)
		default:
			return fmt.Errorf("cannot store the usage data: %w", err)
		}
		if err != nil {
			return fmt.Errorf("cannot store the usage data: %w", err)
		}
	}
	return errors.New("cannot store the usage data: another process is updating the same usage records")
}

// note records the sequence of a page. Entries of earlier hours are dropped when there are many.
func (b *Log) note(hour int64, subject string, sequence uint64) {
	if _, known := b.last[subject]; !known && len(b.last) > 1<<12 {
		now := root + strconv.FormatInt(hour, 10) + "."
		for old := range b.last {
			if len(old) < len(now) || old[:len(now)] != now {
				delete(b.last, old)
			}
		}
	}
	b.last[subject] = sequence
}

func isBehind(err error) bool {
	var refused *jetstream.APIError
	return errors.As(err, &refused) && (refused.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence || refused.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequenceConstant)
}

// newest returns the sequence of a subject's last message, or 0 if there is none.
func newest(ctx context.Context, js jetstream.JetStream, subject string) (uint64, error) {
	s, err := js.Stream(ctx, Stream)
	if err != nil {
		return 0, err
	}
	m, err := s.GetLastMsgForSubject(ctx, subject)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return m.Sequence, nil
}

// create creates the stream, with one replica if there are too few servers.
func create(ctx context.Context, js jetstream.JetStream, clustered bool) error {
	c := jetstream.StreamConfig{
		Name: Stream, Description: "Weir: hourly resource usage of pipelines", Subjects: []string{root + ">"}, Storage: jetstream.FileStorage,
		MaxMsgsPerSubject: 1, MaxAge: Kept, MaxMsgs: MaxPages, Discard: jetstream.DiscardOld, Compression: jetstream.S2Compression, Replicas: 1,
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
	if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) { // it was created concurrently, or its limits were changed
		return nil
	}
	return err
}

// Oldest returns the start of the first hour with complete totals, or zero.
func Oldest(ctx context.Context, nc *nats.Conn, now time.Time) (time.Time, error) {
	s, err := stream(ctx, nc)
	if s == nil || err != nil {
		return time.Time{}, err
	}
	state := s.CachedInfo().State
	if state.Msgs == 0 {
		return time.Time{}, nil
	}
	oldest := HourStart(Hour(state.FirstTime))
	if state.Msgs >= MaxPages || now.Sub(oldest) > Kept-time.Hour {
		return oldest.Add(time.Hour), nil // some pages of that hour have already been deleted
	}
	return oldest, nil
}

// stream returns the stream, or nil if nothing has been stored yet.
func stream(ctx context.Context, nc *nats.Conn) (jetstream.Stream, error) {
	js, err := jsdomain.New(nc)
	if err != nil {
		return nil, err
	}
	s, err := js.Stream(ctx, Stream)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the usage data: %w", err)
	}
	return s, nil
}

// Read returns the rows of an hour. A pipeline has one row per worker.
func Read(ctx context.Context, nc *nats.Conn, hour int64, take func(*Row)) error {
	s, err := stream(ctx, nc)
	if s == nil || err != nil {
		return err
	}
	c, err := s.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{
		FilterSubjects: []string{root + strconv.FormatInt(hour, 10) + ".>"}, DeliverPolicy: jetstream.DeliverAllPolicy, InactiveThreshold: forgotten,
	})
	if err != nil {
		return fmt.Errorf("cannot read the usage data: %w", err)
	}
	if c.CachedInfo().NumPending == 0 {
		return nil
	}
	messages, err := c.Messages(natslimits.PullMaxMessages(c, readAhead))
	if err != nil {
		return fmt.Errorf("cannot read the usage data: %w", err)
	}
	defer messages.Stop()
	for {
		pending, err := readPage(ctx, messages, take)
		if err != nil {
			return fmt.Errorf("cannot read the usage data: %w", err)
		}
		if pending == 0 {
			return nil
		}
	}
}

// readPage reads the next page and returns how many remain.
func readPage(ctx context.Context, messages jetstream.MessagesContext, take func(*Row)) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	m, err := messages.Next(jetstream.NextContext(ctx))
	if err != nil {
		return 0, err
	}
	at, err := m.Metadata()
	if err != nil {
		return 0, err
	}
	var p stored
	if err := json.Unmarshal(m.Data(), &p); err != nil {
		return 0, fmt.Errorf("message %d: %w", at.Sequence.Stream, err)
	}
	for i := range p.Rows {
		take(&p.Rows[i])
	}
	return at.NumPending, nil
}

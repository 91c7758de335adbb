// Package messaging implements the source and the sink that connectors for message brokers share. The source decodes
// messages and acknowledges them after a checkpoint, and the sink resends rows until they are confirmed.
package messaging

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/rowdecoder"
)

// Message is a received message.
type Message struct {
	format.Record
	// Place is the position after this message, or empty if the server tracks the position.
	Place string
	// Sequence is the message's sequence number on the server, if any.
	Sequence uint64
}

// Inbox is a connection that receives messages. Except for Ack, it is used by one goroutine.
type Inbox interface {
	// Receive waits for the next message, which is valid until the next call. It returns io.EOF at the end of the
	// input.
	Receive(ctx context.Context) (Message, error)
	// Waits reports whether another message is already available.
	Waits() bool
	// Ack acknowledges the first n messages of this inbox, which a checkpoint contains.
	Ack(n uint64) error
	Close()
}

// PositionReporter is an Inbox that reports its position on request instead of with each message.
type PositionReporter interface {
	// Place returns the position after the last received message.
	Place() string
}

// Deduplicator is an Inbox whose server can repeat messages from before its position.
type Deduplicator interface {
	// Seen identifies the received messages that can be repeated. The result must not be modified later.
	Seen() []byte
}

// GapReporter is an Inbox that can continue after messages were lost.
type GapReporter interface {
	// TakeGap returns a loss that has not been reported yet, or nil.
	TakeGap() *connector.DataLost
}

// ErrAdvanced is returned by the Receive method of a PositionReporter inbox whose position has changed without a message.
// The new position is checkpointed, and reading continues.
var ErrAdvanced = errors.New("the source position advanced, but no message was received")

// StartPosition specifies where an inbox starts.
type StartPosition struct {
	Place string // of the last consumed message; empty means the configured start
	Seen  []byte // see Deduplicator
	// Owner uniquely identifies the source. It is empty if no owner was set.
	Owner string
	// Temporary is set for connection tests and ad hoc queries, which never resume and must not take messages away from
	// pipelines.
	Temporary bool
}

// SourceConfig configures a Source.
type SourceConfig struct {
	Name       string // shown to users
	Schema     *schema.Schema
	NewDecoder func() format.Decoder
	Log        *slog.Logger
	AdHoc      bool // see connector.Caller
	// Connect opens an inbox. Its errors are ready to be shown.
	Connect func(ctx context.Context, from StartPosition) (Inbox, error)
}

// Source reads messages as a single split.
type Source struct {
	cfg   SourceConfig
	owner string

	mu    sync.Mutex
	inbox Inbox
	run   uint64 // of inboxes
}

// NewSource returns a source that connects when its split is opened.
func NewSource(cfg SourceConfig) *Source { return &Source{cfg: cfg} }

// Hooks implements connector.HookProvider.
func (s *Source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Own: s.Own}
}

// Own implements connector.SourceHooks.Own.
func (s *Source) Own(owner string) { s.owner = owner }

const split = "messages"

// Splits returns the only split.
func (s *Source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: split}}, nil
}

// Close does nothing, because readers own the connections.
func (s *Source) Close() error { return nil }

// position is the position after a message. Run and N are meaningful only while its inbox is open.
type position struct {
	Place string `json:"place,omitempty"`
	Seen  []byte `json:"seen,omitempty"`
	Run   uint64 `json:"run"`
	N     uint64 `json:"n"`
}

// Inform acknowledges the messages that a committed checkpoint contains.
func (s *Source) Inform(_ context.Context, at map[string]connector.Position) error {
	var p position
	if at[split] == nil {
		return nil
	}
	if err := json.Unmarshal(at[split], &p); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inbox == nil || p.Run != s.run || p.N == 0 {
		return nil
	}
	return s.inbox.Ack(p.N)
}

// Open starts reading a split after a position.
func (s *Source) Open(ctx context.Context, of connector.Split, after connector.Position) (connector.Reader, error) {
	if of.ID != split {
		return nil, fmt.Errorf("%w: split %q not found", connector.ErrPermanent, of.ID)
	}
	caller := connector.CallerOf(ctx)
	rows := rowdecoder.New(batch.NewBuilder(s.cfg.Schema), s.cfg.NewDecoder(), rowdecoder.Config{Origin: s.cfg.Name, Traces: caller.Follows, NumberChanges: true})
	r := &reader{Source: s, rows: rows, once: caller.Once}
	if after != nil {
		if err := json.Unmarshal(after, &r.at); err != nil {
			return nil, fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
		}
	}
	if err := outage.Retry(ctx, s.cfg.Log, "open "+s.cfg.Name, func() error { return r.connect(ctx) }); err != nil {
		return nil, fmt.Errorf("%s: %w", s.cfg.Name, err)
	}
	return r, nil
}

type reader struct {
	*Source
	rows    *rowdecoder.Decoder
	at      position
	drained bool
	trouble outage.ReadRetry
	once    bool // the caller only previews the first messages, and stops when none arrive for a while
}

func (r *reader) connect(ctx context.Context) error {
	inbox, err := r.cfg.Connect(ctx, StartPosition{Place: r.at.Place, Seen: r.at.Seen, Owner: r.owner, Temporary: r.once || r.cfg.AdHoc})
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inbox = inbox
	r.place()
	r.run++
	r.at.Run, r.at.N, r.drained = r.run, 0, false
	return nil
}

// Position returns the reader's position.
func (r *reader) Position() connector.Position {
	p, err := json.Marshal(r.at)
	if err != nil {
		panic("messaging: encode position: " + err.Error())
	}
	return p
}

// Next returns the messages that have arrived.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		if err := ctx.Err(); err != nil {
			return connector.Fetch{}, err
		}
		var err error
		var fetch connector.Fetch
		if r.inbox == nil {
			err = r.connect(ctx)
		}
		at := r.at
		if err == nil {
			err = r.next(ctx, &fetch)
		}
		if err == nil {
			r.trouble.Over()
			if gaps, ok := r.inbox.(GapReporter); ok {
				fetch.Skipped = gaps.TakeGap()
			}
			fetch.After = r.Position()
			return fetch, nil
		}
		r.rows.Reset()
		if r.at = at; connector.AtEnd(err) {
			return connector.Fetch{}, io.EOF
		}
		_ = r.Close()
		if err := r.trouble.Wait(ctx, r.cfg.Log, r.cfg.Name, err); err != nil {
			return connector.Fetch{}, fmt.Errorf("read %s: %w", r.cfg.Name, err)
		}
	}
}

func (r *reader) next(ctx context.Context, fetch *connector.Fetch) error {
	if !r.drained && !r.once && !r.inbox.Waits() { // no message is available yet
		r.drained, fetch.Drained = true, true
		return nil
	}
	limit := fetchsize.From(ctx)
	for !limit.Reached(r.rows.Len()) && r.rows.Len() < connector.MaxBatchRows && len(fetch.Rejected) < connector.MaxBatchRows && fetch.Bytes < connector.MaxBatchBytes {
		m, err := r.inbox.Receive(ctx)
		if fetch.Advanced = errors.Is(err, ErrAdvanced); fetch.Advanced {
			break
		}
		if connector.AtEnd(err) && fetch.Bytes > 0 {
			break // the next call returns the error again
		}
		if err != nil {
			return err
		}
		if err := r.take(&m, fetch); err != nil {
			return err
		}
		if !r.inbox.Waits() {
			break
		}
	}
	if r.drained = !r.inbox.Waits(); r.drained {
		fetch.Drained = !r.once // the next message may be in transit
	} else {
		fetch.Lag = 1 // only the server knows the actual lag
	}
	r.place()
	r.rows.Take(fetch)
	return nil
}

// place records the position of an inbox that reports it only on request.
func (r *reader) place() {
	if p, ok := r.inbox.(PositionReporter); ok {
		r.at.Place = p.Place()
	}
	if d, ok := r.inbox.(Deduplicator); ok {
		r.at.Seen = d.Seen()
	}
}

func (r *reader) take(m *Message, fetch *connector.Fetch) error {
	fetch.Bytes += len(m.Value) + 1
	r.at.N++
	if m.Place != "" {
		r.at.Place = m.Place
	}
	at := connector.Offset{Sequence: max(m.Sequence, r.at.N)}
	err := r.rows.Decode(&m.Record, at)
	if _, unready := errors.AsType[*format.Unready](err); err == nil || unready {
		return err
	}
	m.Value = append([]byte(nil), m.Value...) // the inbox can reuse it
	fetch.Rejected = append(fetch.Rejected, r.rows.Reject(&m.Record, at, fmt.Sprintf("%s, message %d", r.cfg.Name, at.Sequence), err))
	return nil
}

// Close closes the reader's connection. Unacknowledged messages are redelivered.
func (r *reader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.inbox != nil {
		r.inbox.Close()
		r.inbox = nil
	}
	return nil
}

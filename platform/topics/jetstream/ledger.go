package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/platform/topics/natslimits"
)

// A ledger records the progress of a writer's transactions outside a topic whose limits remove messages. Once they are
// gone, the topic itself cannot show whether they were published. Nothing is published until an entry announces it, and
// the next entry records the outcome.
type ledger struct {
	nc      *nats.Conn
	stream  Topic // shared by all ledgers; only its stream is used
	subject string

	begun atomic.Bool // there is an entry

	mu       sync.Mutex // held while one of the writer's transactions is published; guards the fields below
	entry    entry
	sequence uint64 // of the last entry; 0 if there is none
}

// entry records a writer's progress.
type entry struct {
	Checkpoint uint64 `json:"checkpoint"`
	// Settled lists the partitions of that transaction with exactly this much stored and nothing in flight. The others are being published.
	Settled map[int]settled `json:"settled,omitempty"`
	// Above, is set in a writer's first entry. Nothing had been published for this checkpoint or later ones.
	Above uint64 `json:"above,omitempty"`
}

type settled struct {
	Chunks int    `json:"chunks"`
	Last   uint64 `json:"last,omitempty"` // the sequence of the last of them
}

// ledgersKept is how long a writer's last entry is retained. Without an entry, nothing is assumed.
const ledgersKept = 90 * 24 * time.Hour

// ledgerBytes limits the stream of the ledgers if the NATS account requires that. The oldest entries are then removed first.
const ledgerBytes = 16 << 20

// forgets reports whether the topic's own limits remove messages.
func (t Topic) forgets() bool {
	return t.Tiering == nil && (t.MaxAge > 0 || t.MaxBytes > 0 || t.MaxMessages > 0)
}

// openLedger reads the last entry of a writer. Topics with the same number of replicas share a stream, so that an entry is
// as durable as the data that it describes.
func openLedger(ctx context.Context, nc *nats.Conn, t Topic, writer string) (*ledger, error) {
	l := &ledger{nc: nc, stream: Topic{Name: t.Name, Stream: "WEIR+ledgers-" + strconv.Itoa(t.Replicas), Replicas: t.Replicas}}
	l.subject = l.root() + t.Stream + "." + strconv.FormatUint(t.Incarnation, 10) + "." + writer
	m, ok, err := l.stream.message(ctx, nc, messageQuery{Last: l.subject})
	if err != nil || !ok {
		return l, err
	}
	if err := json.Unmarshal(m.Data, &l.entry); err != nil {
		return nil, fmt.Errorf("cannot read transaction log entry %d for topic %s: %w", m.Sequence, t.Name, err)
	}
	l.sequence = m.Sequence
	l.begun.Store(true)
	return l, nil
}

func (l *ledger) root() string { return "weir.l." + strconv.Itoa(l.stream.Replicas) + "." }

// ensure writes a writer's first entry, before its first transaction is committed.
func (l *ledger) ensure(ctx context.Context, checkpoint uint64) error {
	if l.begun.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun.Load() {
		return nil
	}
	l.entry = entry{Above: checkpoint}
	return l.write(ctx)
}

// of returns how much of a run is stored, and whether that is certain.
func (l *ledger) of(r *run) (settled, bool) {
	switch e := &l.entry; {
	case l.sequence == 0:
		return settled{}, false
	case e.Checkpoint < r.txn.Checkpoint: // a publisher writes an entry first, if the ledger was known at Prepare
		return settled{}, r.meta.Noted && r.txn.Checkpoint >= e.Above
	case e.Checkpoint > r.txn.Checkpoint: // a later transaction has started, so this one is complete
		return settled{Chunks: len(r.chunks)}, true
	default:
		s, ok := e.Settled[r.partition]
		return s, ok
	}
}

// publish publishes the remainder of a transaction's runs, in rounds of a few chunks per partition. No partition's last
// chunk then becomes so old that the others' chunks evict it, so it shows the partition's progress whenever the process
// crashes.
func (l *ledger) publish(ctx context.Context, runs []*run) error {
	var left []*run
	for _, r := range runs {
		if r.next < len(r.chunks) {
			left = append(left, r)
		}
	}
	for noted := 0; len(left) > 0; {
		round := left[:min(len(left), parallelPartitions)]
		if noted != len(left) { // a run has completed, and another takes its place
			if err := l.note(ctx, runs, round); err != nil {
				return err
			}
			noted = len(left)
		}
		most := l.share(round)
		if err := each(round, func(r *run) error { return r.do(ctx, most) }); err != nil {
			return err
		}
		var more []*run
		for _, r := range left {
			if r.next < len(r.chunks) {
				more = append(more, r)
			}
		}
		if left = more; len(left) == 0 {
			return l.note(ctx, runs, nil)
		}
	}
	return nil
}

// share returns how many chunks each run may publish in a round. Together they fill a quarter of the topic's retention limit.
func (l *ledger) share(round []*run) int {
	largest, most := 1, 1<<10
	for _, r := range round {
		for _, c := range r.chunks[r.next:] {
			largest = max(largest, len(c))
		}
	}
	t := round[0].topic
	if t.MaxMessages > 0 {
		most = min(most, int(t.MaxMessages)/(4*len(round)))
	}
	if t.MaxBytes > 0 {
		most = min(most, int(t.MaxBytes)/(4*len(round)*(largest+maxHeaderBytes)))
	}
	return max(most, 1)
}

// note records the progress of a transaction. going lists the runs that are published next.
func (l *ledger) note(ctx context.Context, runs, going []*run) error {
	l.entry = entry{Checkpoint: runs[0].txn.Checkpoint, Settled: make(map[int]settled, len(runs))}
	for _, r := range runs {
		if r.found {
			l.entry.Settled[r.partition] = r.settled()
		}
	}
	for _, r := range going {
		delete(l.entry.Settled, r.partition)
	}
	return l.write(ctx)
}

func (l *ledger) write(ctx context.Context) error {
	data, err := json.Marshal(l.entry)
	if err != nil {
		return err
	}
	sequence, err := storeAfter(ctx, l.nc, l.subject, l.sequence, data)
	if errors.Is(err, ErrNoTopic) {
		if err = l.create(ctx); err == nil {
			sequence, err = storeAfter(ctx, l.nc, l.subject, l.sequence, data)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot record the progress of the transaction for topic %s: %w", l.stream.Name, err)
	}
	l.sequence = sequence
	l.begun.Store(true)
	return nil
}

func (l *ledger) create(ctx context.Context) error {
	js, err := jsdomain.New(l.nc)
	if err == nil {
		err = natslimits.CreateStream(ctx, js, nats_js.StreamConfig{
			Name: l.stream.Stream, Description: "Weir: progress of exactly-once sinks that write to topics with retention limits", Subjects: []string{l.root() + ">"},
			Storage: nats_js.FileStorage, Replicas: l.stream.Replicas, MaxMsgsPerSubject: 1, MaxAge: ledgersKept,
		}, ledgerBytes)
	}
	return err
}

// mine returns ErrOvertaken if another process has written an entry since, because that process is then the publisher.
func (l *ledger) mine(ctx context.Context) error {
	m, _, err := l.stream.message(ctx, l.nc, messageQuery{Last: l.subject})
	if err == nil && m.Sequence != l.sequence {
		err = ErrOvertaken
	}
	return err
}

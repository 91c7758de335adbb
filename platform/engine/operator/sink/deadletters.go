package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// lettersSuffix is appended to a sink's ID to name its dead-letter writer. No operator has such an ID.
const lettersSuffix = "." + deadletter.SinkID

// DeadLetterConfig returns the configuration of a job's dead-letter sink, or nil.
func DeadLetterConfig(g *jobgraph.Graph) json.RawMessage {
	for i := range g.Stages {
		for _, op := range g.Stages[i].Operators {
			if op.Kind == Kind && deadletter.IsSink(op.ID) {
				return op.Config
			}
		}
	}
	return nil
}

// letters handles the rows that a sink's writer rejects. They go to the job's dead-letter destination, but not through
// an edge, because a sink has no outputs. They belong to the same epoch and have their own writer, whose transactions
// are stored next to the sink's. Most sinks never reject a row, so nothing is opened until one does.
type letters struct {
	deps      Deps
	ctx       *operator.Context
	guarantee connector.Guarantee
	writer    connector.Writer // nil until the first dead letter
	dead      *deadletter.Writer
	keys      *rejectedKeys
	quota     letterQuota

	// late counts the rows of transaction lateIn that are dead letters already. Only the committer uses them.
	late   map[rowID]int
	lateIn uint64

	mu   sync.Mutex // guards sink: the committer publishes concurrently with the task
	sink connector.Sink
}

var errNoLetters = errors.New("the pipeline has no dead-letter sink")

// open returns the dead-letter sink.
func (l *letters) open(ctx context.Context) (connector.Sink, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sink != nil {
		return l.sink, nil
	}
	if l.ctx.DeadLetters == nil {
		return nil, errNoLetters
	}
	var c Config
	if err := json.Unmarshal(l.ctx.DeadLetters, &c); err != nil {
		return nil, fmt.Errorf("cannot read the dead-letter configuration: %w", err)
	}
	s, err := l.deps.Open(ctx, c.Connector, c.Options, deadletter.Schema, connector.SinkPlan{Guarantee: l.guarantee})
	if err != nil {
		return nil, fmt.Errorf("cannot open the dead-letter sink: %w", err)
	}
	l.sink = s
	return s, nil
}

// take writes rejected rows as dead letters. b is the batch of the rejections that do not specify one. Without a
// dead-letter destination, the rejection fails the job.
func (l *letters) take(ctx context.Context, b *batch.Batch, refused *connector.Refused) error {
	if l.writer == nil {
		s, err := l.open(ctx)
		if errors.Is(err, errNoLetters) {
			return refused
		}
		if err != nil {
			return err
		}
		id := connector.WriterID{Pipeline: l.ctx.PipelineUID, Sink: l.ctx.Operator + lettersSuffix, Task: l.ctx.Task}
		if l.writer, err = s.Open(ctx, id); err != nil {
			return fmt.Errorf("cannot open the dead-letter writer: %w", err)
		}
		l.dead = deadletter.NewWriter(l.ctx.Identity, 0, letterbox{l.writer})
	}
	l.quota.written.Store(true)
	setBatch(refused, b)
	times := l.keys.reject(refused, b)
	for i, r := range refused.Rows {
		if err := l.dead.At(times[i]).Row(r.Why.Error(), r.Of, r.Row); err != nil {
			return err
		}
	}
	l.ctx.Meter.DeadLetters.Add(uint64(len(refused.Rows)))
	if l.guarantee == connector.AtLeastOnce {
		return l.writer.Flush(ctx)
	}
	return nil
}

// takeLate writes rows that were rejected only after their checkpoint was committed. That checkpoint's dead letters are
// already published, and those of the next one may never be. These dead letters are therefore visible immediately, and
// are repeated if the worker fails before the other rows are published. It returns the rows that became dead letters.
func (l *letters) takeLate(ctx context.Context, b *batch.Batch, refused *connector.Refused) ([]connector.RefusedRow, error) {
	if l.ctx.DeadLetters == nil {
		return nil, refused
	}
	if setBatch(refused, b); refused.NewestIn == 0 || refused.NewestIn != l.lateIn {
		l.late, l.lateIn = map[rowID]int{}, refused.NewestIn
	}
	// A retry rejects the rows again, and a replay of both dead letters would append them twice.
	counts, fresh := map[rowID]int{}, *refused
	fresh.Rows = slices.DeleteFunc(slices.Clone(refused.Rows), func(r connector.RefusedRow) bool {
		id := idOfRow(r.Of, r.Row)
		counts[id]++
		return counts[id] <= l.late[id]
	})
	l.quota.written.Store(true)
	late := letters{deps: l.deps, ctx: l.ctx, guarantee: connector.AtLeastOnce, keys: l.keys}
	if err := late.take(ctx, nil, &fresh); err != nil {
		return nil, errors.Join(err, late.close())
	}
	maps.Copy(l.late, counts)
	return fresh.Rows, late.close()
}

// setBatch sets the batch of the rejections that do not specify one.
func setBatch(refused *connector.Refused, b *batch.Batch) {
	for i := range refused.Rows {
		refused.Rows[i].Of = cmp.Or(refused.Rows[i].Of, b)
	}
}

// prepare ends the epoch. Without dead letters, there is no transaction.
func (l *letters) prepare(ctx context.Context, checkpoint uint64) ([]connector.Transaction, error) {
	if l.writer == nil {
		return nil, nil
	}
	t, err := l.writer.Prepare(ctx, checkpoint)
	return []connector.Transaction{t}, err
}

// holdsLetters reports whether a transaction contains dead letters.
func holdsLetters(t connector.Transaction) bool { return writesLetters(t.Writer) }

func writesLetters(w connector.WriterID) bool { return strings.HasSuffix(w.Sink, lettersSuffix) }

// splitLetters separates the transactions of a sink's rows from those of its dead letters.
func splitLetters(all []connector.Transaction) (rows, letters []connector.Transaction) {
	for _, t := range all {
		if holdsLetters(t) {
			letters = append(letters, t)
		} else {
			rows = append(rows, t)
		}
	}
	return rows, letters
}

// publish publishes dead letters, including those that another attempt has prepared.
func (l *letters) publish(ctx context.Context, t connector.Transaction) error {
	s, err := l.open(ctx)
	if errors.Is(err, errNoLetters) {
		if t.Doubt == connector.AssumePublished {
			return nil
		}
		return fmt.Errorf("%w: %w, but checkpoint %d contains dead letters from a previous run", connector.ErrUnpublishable, err, t.Checkpoint)
	}
	if err != nil {
		return err
	}
	return s.Publish(ctx, t)
}

func (l *letters) recycle(t connector.Transaction) {
	if l.writer != nil {
		l.writer.Recycle(t)
	}
}

func (l *letters) close() error {
	var errs []error
	if l.writer != nil {
		errs = append(errs, l.writer.Close())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sink != nil {
		errs = append(errs, l.sink.Close())
	}
	return errors.Join(errs...)
}

// letterbox is the output that dead letters are written to.
type letterbox struct{ writer connector.Writer }

// Emit writes dead letters and releases them.
func (l letterbox) Emit(_ int, b *batch.Batch) error {
	defer b.Release()
	return writeLetters(l.writer, b)
}

// Watermark does nothing.
func (letterbox) Watermark(element.Watermark) error { return nil }

// writeLetters writes dead letters. A dead letter that is itself rejected is too large, and is written without its original record.
func writeLetters(w connector.Writer, b *batch.Batch) error {
	err := w.Write(b)
	var refused *connector.Refused
	if !errors.As(err, &refused) {
		return err
	}
	for _, r := range refused.Rows {
		short := deadletter.Shorten(b, r.Row)
		err := w.Write(short)
		short.Release()
		if err != nil {
			return err
		}
	}
	return nil
}

package sink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// lettersSuffix is behind a sink's id in the name of the writer of its dead letters.
// No operator has such an id.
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

// letters are the rows that a sink's writer refuses. They go to where the job's
// other dead letters go, but not through an edge: a sink has no outputs. They are
// output of the same epoch, with a writer of their own, whose transactions stand
// beside the sink's. Few sinks ever have one, so nothing is opened before.
type letters struct {
	deps      Deps
	ctx       *operator.Context
	guarantee connector.Guarantee
	writer    connector.Writer // nil: there was none yet
	dead      *deadletter.Writer

	mu   sync.Mutex // guards sink: the committer publishes beside the task
	sink connector.Sink
}

var errNoLetters = errors.New("the pipeline has no dead-letter sink")

// open gives the sink of dead letters.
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

// take writes refused rows as dead letters; b is the batch of those that name none. Without a place for them
// the refusal is the job's failure.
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
	for _, r := range refused.Rows {
		of := b
		if r.Of != nil {
			of = r.Of
		}
		if err := l.dead.Row(r.Why.Error(), of, r.Row); err != nil {
			return err
		}
	}
	l.ctx.Meter.DeadLetters.Add(uint64(len(refused.Rows)))
	if l.guarantee == connector.AtLeastOnce {
		return l.writer.Flush(ctx)
	}
	return nil
}

// takeLate writes rows that were refused only when their checkpoint was committed. Its
// letters are published by then, and those of the next one may never be: so these are
// visible at once, and would come again if the worker died before the other rows are.
func (l *letters) takeLate(ctx context.Context, b *batch.Batch, refused *connector.Refused) error {
	if l.ctx.DeadLetters == nil {
		return refused
	}
	late := letters{deps: l.deps, ctx: l.ctx, guarantee: connector.AtLeastOnce}
	return errors.Join(late.take(ctx, b, refused), late.close())
}

// prepare ends the epoch; without a letter there is no transaction.
func (l *letters) prepare(ctx context.Context, checkpoint uint64) ([]connector.Transaction, error) {
	if l.writer == nil {
		return nil, nil
	}
	t, err := l.writer.Prepare(ctx, checkpoint)
	return []connector.Transaction{t}, err
}

// holdsLetters tells whether a transaction holds dead letters.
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

// publish shows dead letters, also those that another attempt has prepared.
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

// writeLetters writes dead letters. One that is itself refused is too large, and
// goes without the record that it is about.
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

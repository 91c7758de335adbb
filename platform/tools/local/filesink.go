package local

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// eitherSink writes the files of a file sink if writesFiles is set, and passes any other rows to its Operator.
type eitherSink struct {
	operator.Operator
	writesFiles bool
	deadLetters *lineSink // receives the rows that a file sink rejects

	files   *sink.Operator // nil unless it writes files
	flushAt int64          // in microseconds of processing time
	flushes uint64
}

// flushInterval is how often a run publishes the rows that it has written to a directory, so that an unbounded one has output.
const flushInterval = 2 * time.Second

// Open opens the sink that the operator's configuration selects.
func (e *eitherSink) Open(ctx *operator.Context) error {
	var to lineage.Connector
	var c sink.Config
	if err := errors.Join(json.Unmarshal(ctx.Config, &to), json.Unmarshal(ctx.Config, &c)); err != nil {
		return err
	}
	if !e.writesFiles || to.Kind != connectors.File || to.Options["path"] == "-" {
		return e.Operator.Open(ctx)
	}
	e.files = sink.New(sink.Deps{Open: func(c context.Context, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
		if rows == deadletter.Schema {
			letters := operator.Context{Identity: operator.Identity{Operator: deadletter.SinkID}, Config: ctx.DeadLetters, Inputs: []*schema.Schema{rows}}
			return deadLetterSink{lines: e.deadLetters}, e.deadLetters.Open(&letters)
		}
		return connectors.OpenSink(c, connectors.Environment{Log: ctx.Log}, kind, options, rows, plan)
	}})
	e.Operator, e.flushAt = e.files, ctx.Clock()+flushInterval.Microseconds()
	c.Guarantee, c.Deferred = connector.AtLeastOnce, false // there are no checkpoints, and no restarts that could repeat a row
	var err error
	if ctx.Config, err = json.Marshal(c); err != nil {
		return err
	}
	return e.Operator.Open(ctx)
}

// Timers flushes the files periodically. On a server, checkpoints do that.
func (e *eitherSink) Timers(clock int64) error {
	if e.files == nil || clock < e.flushAt {
		return e.Operator.Timers(clock)
	}
	e.flushAt, e.flushes = clock+flushInterval.Microseconds(), e.flushes+1
	_, err := e.files.Barrier(element.Barrier{ID: e.flushes})
	e.files.Committed(operator.Commit{Checkpoint: e.flushes})
	return err
}

// deadLetterSink writes the dead letters of a file sink as lines, like all other dead letters of a run.
type deadLetterSink struct {
	connector.DirectSink
	lines *lineSink
}

// Open implements connector.Sink.
func (s deadLetterSink) Open(context.Context, connector.WriterID) (connector.Writer, error) {
	return deadLetterWriter{lines: s.lines}, nil
}

type deadLetterWriter struct {
	connector.DirectWriter
	lines *lineSink
}

// Write implements connector.Writer.
func (w deadLetterWriter) Write(b *batch.Batch) error { return w.lines.Process(0, b.Retain()) }

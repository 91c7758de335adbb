package connectortest

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// RollbackCase is what SinkRollback needs.
type RollbackCase struct {
	SinkCase
	// Snapshot saves the destination, including its marks. The function restore replaces the destination with that copy.
	// It may break connections, and other clients may have written to the destination when it returns.
	Snapshot func(t *testing.T) (restore func())
	// IgnoresMissingMarks is set if the sink cannot distinguish a writer's missing mark from one that has expired.
	IgnoresMissingMarks bool
	// MarksAreOutput is set if a mark cannot be deleted without its output.
	MarksAreOutput bool
}

const (
	rollbackRows = 60 // per transaction
	// reconnectTimeout is how long a sink may return transient errors after the destination was restored.
	reconnectTimeout = 2 * time.Minute
)

// markedWriter plays the part of the sink operator for one writer.
type markedWriter struct {
	t       *testing.T
	c       *RollbackCase
	id      connector.WriterID
	sink    connector.Sink
	writer  connector.Writer
	last    uint64
	marks   map[int]connector.Mark  // published, by part
	history []connector.Transaction // published
}

func newMarkedWriter(t *testing.T, c *RollbackCase, task int) *markedWriter {
	w := &markedWriter{t: t, c: c, id: connector.WriterID{Pipeline: "rollback", Sink: "sink", Task: task}, sink: c.Open(t), marks: map[int]connector.Mark{}}
	if connector.SinkHooksOf(w.sink).Rollbacks == nil {
		t.Fatalf("%T does not set connector.SinkHooks.Rollbacks", w.sink)
	}
	var err error
	if w.writer, err = w.sink.Open(t.Context(), w.id); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.writer.Close() })
	return w
}

func (w *markedWriter) published() []connector.Mark {
	return slices.SortedFunc(maps.Values(w.marks), func(a, b connector.Mark) int { return a.Part - b.Part })
}

func (w *markedWriter) prepare() connector.Transaction {
	w.t.Helper()
	b := w.c.Rows(rollbackRows)
	defer b.Release()
	w.last += 10
	err := w.writer.Write(b)
	var txn connector.Transaction
	prepared := w.persist(func() (err error) {
		txn, err = w.writer.Prepare(w.t.Context(), w.last)
		return err
	})
	if err := errors.Join(err, prepared); err != nil {
		w.t.Fatal(err)
	}
	if len(txn.Marks) == 0 || slices.ContainsFunc(txn.Marks, func(m connector.Mark) bool { return m.Writer != w.id || m.Checkpoint != w.last }) {
		w.t.Fatalf("transaction %d of %s has the marks %+v", w.last, w.id, txn.Marks)
	}
	return copied(txn)
}

// persist retries transient errors.
func (w *markedWriter) persist(call func() error) error {
	for start := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if err := call(); err == nil || errors.Is(err, connector.ErrPermanent) || errors.Is(err, connector.ErrInDoubt) || time.Since(start) > reconnectTimeout {
			return err
		}
	}
}

func (w *markedWriter) publish(txn connector.Transaction) error {
	txn.Previous = w.published()
	err := w.persist(func() error { return w.sink.Publish(w.t.Context(), txn) })
	if err == nil {
		w.keep(txn.Marks)
		w.history = append(w.history, txn)
	}
	return err
}

func (w *markedWriter) keep(marks []connector.Mark) {
	for _, m := range marks {
		w.marks[m.Part] = m
	}
}

func (w *markedWriter) check(marks []connector.Mark) error {
	return w.persist(func() error { return connector.SinkHooksOf(w.sink).Rollbacks.CheckMarks(w.t.Context(), marks) })
}

// adopt replaces the marks with those of the destination.
func (w *markedWriter) adopt() error {
	return w.persist(func() error {
		marks, err := connector.SinkHooksOf(w.sink).Rollbacks.ReadMarks(w.t.Context(), w.id)
		clear(w.marks)
		w.keep(marks)
		return err
	})
}

func (w *markedWriter) succeeds(what string, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%s of %s: %v", what, w.id, err)
	}
}

func (w *markedWriter) reportsLoss(what string, err error, found, expected uint64) {
	w.t.Helper()
	var lost *connector.OutputLost
	if !errors.As(err, &lost) || lost.Found != found || lost.Mark.Checkpoint != expected || lost.Mark.Writer != w.id {
		w.t.Errorf("%s: got %v (%+v), want the loss of the output of %s after checkpoint %d up to %d", what, err, lost, w.id, found, expected)
	}
}

// SinkRollback checks that a sink detects that its destination has lost published output, and raises no false alarm.
// The destination is rolled back once, which catches each of several writers at another moment.
func SinkRollback(t *testing.T, c RollbackCase) {
	task := 0
	start := func(transactions int) *markedWriter {
		w := newMarkedWriter(t, &c, task)
		task++
		for range transactions {
			w.succeeds("publication", w.publish(w.prepare()))
		}
		return w
	}
	idle, busy, restarted, upgraded, unacknowledged, unaffected, young := start(1), start(1), start(1), start(1), start(1), start(1), start(0)
	visible, early := len(c.Visible(t)), idle.published()
	restore := c.Snapshot(t)
	for _, w := range []*markedWriter{idle, busy, restarted, upgraded, young} {
		w.succeeds("publication", errors.Join(w.publish(w.prepare()), w.publish(w.prepare())))
		w.succeeds("check before the rollback", w.check(w.published()))
	}
	idle.succeeds("check of an older checkpoint's marks", idle.check(early))
	upgraded.succeeds("adoption", upgraded.adopt())
	repeated := unacknowledged.prepare()
	unacknowledged.succeeds("publication", unacknowledged.persist(func() error { return unacknowledged.sink.Publish(t.Context(), repeated) }))
	next, restored := busy.prepare(), restarted.prepare()
	restore()

	restarted.sink, unacknowledged.sink = c.Open(t), c.Open(t)
	busy.reportsLoss("the next transaction", busy.publish(next), 10, 30)
	restarted.reportsLoss("a restored transaction", restarted.publish(restored), 10, 30)
	busy.reportsLoss("a check after the rejected transaction", busy.check(busy.published()), 10, 30)
	idle.reportsLoss("a check while idle", idle.check(idle.published()), 10, 30)
	idle.reportsLoss("a check by another task", unaffected.check(slices.Concat(unaffected.published(), idle.published())), 10, 30)
	upgraded.reportsLoss("a check of adopted marks", upgraded.check(upgraded.published()), 10, 30)
	if !c.IgnoresMissingMarks {
		young.reportsLoss("a check after the loss of all output", young.check(young.published()), 0, 20)
	}
	once(t, "after the rollback", c.Visible(t), visible)

	idle.succeeds("check of the marks that precede the rollback", idle.check(early))
	unaffected.succeeds("check", unaffected.check(unaffected.published()))
	unaffected.succeeds("publication after the rollback", unaffected.publish(unaffected.prepare()))
	unacknowledged.succeeds("repeated publication", unacknowledged.publish(repeated))
	busy.succeeds("publication after the loss was accepted", errors.Join(busy.adopt(), busy.check(busy.published()), busy.publish(next), busy.check(busy.published())))
	once(t, "at the end", c.Visible(t), visible+3*rollbackRows)
	if !connector.SinkHooksOf(idle.sink).Republishes {
		return
	}

	idle.reportsLoss("republication after a gap", idle.republish(idle.history[2:]), 10, 20)
	for _, w := range []*markedWriter{idle, restarted} {
		w.succeeds("republication", errors.Join(w.republish(w.history), w.check(w.published()), w.republish(w.history)))
	}
	restarted.succeeds("publication after the repair", errors.Join(restarted.publish(restored), idle.publish(idle.prepare())))
	if c.MarksAreOutput {
		young.succeeds("republication of all output", young.republish(young.history))
		visible += 2 * rollbackRows
	} else if !c.IgnoresMissingMarks {
		young.reportsLoss("republication without a mark", young.republish(young.history), 0, 10)
	}
	once(t, "after the repair", c.Visible(t), visible+9*rollbackRows)
}

func (w *markedWriter) republish(transactions []connector.Transaction) error {
	for _, txn := range transactions {
		txn.Republished = true
		if err := w.persist(func() error { return w.sink.Publish(w.t.Context(), txn) }); err != nil {
			return err
		}
	}
	return nil
}

package connectortest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// SinkCase is what the suite of an exactly-once sink needs.
type SinkCase struct {
	// Open makes the sink anew, as another process would.
	Open func(t *testing.T) connector.Sink
	// Rows makes a batch of n rows that differ from those of other calls.
	Rows func(n int) *batch.Batch
	// Visible lists what stands outside, one text a row, in any order.
	Visible func(t *testing.T) []string
}

// Sink checks an exactly-once sink: nothing shows before Publish, everything
// once after it, however often and from wherever it is called, and what one
// writer prepares another process can publish.
func Sink(t *testing.T, c SinkCase) {
	live := batch.Live()
	w, err := c.Open(t).Open(t.Context(), connector.WriterID{Pipeline: "suite", Sink: "sink"})
	if err != nil {
		t.Fatal(err)
	}
	visible := 0
	for epoch := uint64(1); epoch <= 4; epoch++ {
		rows := 100 * int(epoch-1) // the first epoch is empty
		if rows > 0 {
			b := c.Rows(rows)
			if err := w.Write(b); err != nil {
				t.Fatal(err)
			}
			b.Release()
		}
		txn, err := w.Prepare(t.Context(), epoch*7)
		if err != nil {
			t.Fatal(err)
		}
		if (len(txn.Chunks) > 0) != (rows > 0) || txn.Checkpoint != epoch*7 {
			t.Errorf("epoch %d of %d rows: %d chunks, checkpoint %d", epoch, rows, len(txn.Chunks), txn.Checkpoint)
		}
		if got := len(c.Visible(t)); got != visible {
			t.Errorf("epoch %d: %d rows are visible before it is published, want %d", epoch, got, visible)
		}
		kept := copied(txn)
		sink := c.Open(t)
		for range 2 {
			if err := sink.Publish(t.Context(), kept); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Open(t).Publish(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
		w.Recycle(txn)
		visible += rows
		once(t, fmt.Sprintf("epoch %d", epoch), c.Visible(t), visible)
	}
	splitEpoch(t, c, w, 100, visible)
	if err := w.Close(); err != nil {
		t.Error(err)
	}
	if n := batch.Live() - live; n != 0 {
		t.Errorf("%d live buffers", n)
	}
}

// copied returns a transaction as it would come back from a checkpoint.
func copied(txn connector.Transaction) connector.Transaction {
	txn.Chunks = slices.Clone(txn.Chunks)
	for i, chunk := range txn.Chunks {
		txn.Chunks[i] = slices.Clone(chunk)
	}
	return txn
}

// splitEpoch checks output that is spilled: three transactions are prepared and recycled before any is published. One
// process publishes two of them, and its successor starts again with the first.
func splitEpoch(t *testing.T, c SinkCase, w connector.Writer, firstID uint64, visible int) {
	t.Helper()
	const rows = 50
	var txns []connector.Transaction
	for id := firstID; id < firstID+3; id++ {
		b := c.Rows(rows)
		err := w.Write(b)
		b.Release()
		if err != nil {
			t.Fatal(err)
		}
		txn, err := w.Prepare(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		if buffer, ok := w.(connector.Buffer); !ok || buffer.Buffered() != 0 {
			t.Errorf("%T must implement connector.Buffer, and report 0 after Prepare", w)
		}
		txns = append(txns, copied(txn))
		w.Recycle(txn)
	}
	for n := 2; n <= 3; n++ {
		sink := c.Open(t)
		for _, txn := range txns[:n] {
			if err := sink.Publish(t.Context(), txn); err != nil {
				t.Fatal(err)
			}
		}
		once(t, fmt.Sprintf("%d parts of a split epoch", n), c.Visible(t), visible+n*rows)
	}
}

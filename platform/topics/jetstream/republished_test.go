package jetstream

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// repairHistory writes numbered rows with two writers, and reads them with a source that skips losses.
type repairHistory struct {
	*testing.T
	r       *rand.Rand
	sink    *Sink
	writers []connector.Writer
	open    func(connector.Position) connector.Reader
	reader  connector.Reader
	at      connector.Position

	transactions []connector.Transaction
	written      int
	read         []int64
}

func (h *repairHistory) write(transactions int) {
	for range transactions {
		w, rows := h.writers[h.r.IntN(len(h.writers))], 1+h.r.IntN(5)
		writeRows(h, w, makeRows(h.written, rows, 3))
		txn := prepare(h, w, uint64(len(h.transactions)+1))
		publish(h, h.sink, txn)
		h.transactions, h.written = append(h.transactions, txn), h.written+rows
	}
}

// readToEnd reads up to the last row, and restores the reader at random.
func (h *repairHistory) readToEnd() {
	for ctx := within(h); !slices.Contains(h.read, int64(h.written-1)); {
		f, err := h.reader.Next(ctx)
		if err != nil {
			h.Fatalf("after reading %v: %v", h.read, err)
		}
		if h.at = f.After; f.Batch != nil {
			for i := range f.Batch.Len() {
				h.read = append(h.read, f.Batch.Columns[1].IntAt(i))
			}
			f.Batch.Release()
		}
		if h.r.IntN(3) == 0 {
			h.reader = h.open(h.at)
		}
	}
}

func TestASourceThatSkipsARollbackReadsRepairedRowsOnce(t *testing.T) {
	encoder := func() format.Encoder { return json.NewEncoder(rowSchema) }
	decoder := func() format.Decoder {
		d, _ := json.NewDecoder(rowSchema, format.Options{})
		return d
	}
	for i := range 12 {
		layout, restored, cause := []Layout{Frames, Records}[i%2], i%4 >= 2, []string{"repair", "retry", "restore"}[i/4]
		t.Run(fmt.Sprint(layout, " ", cause, " restored=", restored), func(t *testing.T) {
			server := &restorableServer{dir: t.TempDir() + "/nats"}
			server.restart(t, nil, func() error { return nil })
			t.Cleanup(server.stop)
			nc, err := nats.Connect("", nats.InProcessServer(server), nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond), nats.ReconnectJitter(0, 0))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(nc.Close)
			topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: layout})
			h := &repairHistory{T: t, r: rand.New(rand.NewPCG(testseed.Next(t), 0)), sink: sinkOf(t, nc, SinkConfig{Topic: topic, NewEncoder: encoder})}
			h.writers = []connector.Writer{writerOf(t, h.sink, 0), writerOf(t, h.sink, 1)}
			h.open = func(at connector.Position) connector.Reader {
				return openSplit(t, sourceOf(t, nc, SourceConfig{Topic: topic, Schema: rowSchema, NewDecoder: decoder, OnDataLost: connector.SkipLoss}), 0, at)
			}

			h.write(h.r.IntN(3))
			server.restart(t, nc, func() error { return os.CopyFS(server.dir+".copy", os.DirFS(server.dir)) })
			h.write(1 + h.r.IntN(5))
			h.reader = h.open(nil)
			h.readToEnd()
			h.write(h.r.IntN(3))
			server.restart(t, nc, func() error { return errors.Join(os.RemoveAll(server.dir), os.Rename(server.dir+".copy", server.dir)) })
			lost := h.transactions
			h.writers = []connector.Writer{writerOf(t, h.sink, 2)} // it moves the repaired rows to other sequences
			h.write(1 + h.r.IntN(3))
			sink := h.sink
			if cause == "restore" {
				sink = sinkOf(t, nc, SinkConfig{Topic: topic, NewEncoder: encoder})
			}
			for _, txn := range lost {
				if txn.Republished = cause == "repair"; !txn.Republished {
					txn.Doubt = connector.PublishAgain // the stream can be shorter than it was at Prepare
				}
				publish(t, sink, txn)
			}
			if h.write(1); restored {
				h.reader = h.open(h.at)
			}
			h.readToEnd()
			for i, n := range slices.Sorted(slices.Values(h.read)) {
				if n != int64(i) {
					t.Fatalf("read %v, want each of %d rows once", h.read, h.written)
				}
			}
		})
	}
}

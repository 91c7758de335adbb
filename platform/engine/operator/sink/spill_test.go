package sink

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

type memoryOutput struct {
	blobs      blob.Store
	volumeBits int
	claimed    atomic.Uint64
}

func newMemoryOutput() *memoryOutput {
	return &memoryOutput{blobs: memblob.New(memblob.Options{}), volumeBits: 12}
}

func (m *memoryOutput) LastUsedID() uint64 { return m.claimed.Load() }

func (m *memoryOutput) Write(ctx context.Context, id uint64, pieces iter.Seq[[]byte]) ([]snapshot.Chunk, error) {
	m.claimed.Store(id + 1)
	return snapshot.WriteChunks(ctx, m.blobs, snapshot.PartID{Pipeline: "p1", Checkpoint: id, Worker: "w", VolumeBits: m.volumeBits}, pieces)
}

func (m *memoryOutput) Read(ctx context.Context, piece snapshot.Chunk) ([]byte, error) {
	return snapshot.OpenChunk(ctx, m.blobs, piece)
}

const (
	testBufferBytes = 64 << 10
	testBatchRows   = 500
)

func TestAFullBufferRequestsACheckpointAndPausesTheSources(t *testing.T) {
	var requests []operator.CheckpointRequest
	control := &operator.CheckpointControl{
		Requested: func(r operator.CheckpointRequest) { requests = append(requests, r) }, PauseChanged: func() {},
	}
	r := openRig(t, serve(t), rigOptions{bufferBytes: testBufferBytes, control: control})
	r.write(0, 1)
	if want := []operator.CheckpointRequest{{}}; !slices.Equal(requests, want) || control.Paused() {
		t.Fatalf("one row: requests %v, paused %t", requests, control.Paused())
	}
	rows := 1
	for ; !control.Paused() && rows < 1_000_000; rows += testBatchRows {
		r.write(rows, testBatchRows)
	}
	if want := []operator.CheckpointRequest{{}, {Urgent: true}}; !slices.Equal(requests, want) || !control.Paused() {
		t.Fatalf("%d rows: requests %v, paused %t", rows, requests, control.Paused())
	}
	r.barrier(7)
	r.write(rows, trickleRows)
	if last := requests[len(requests)-1]; last != (operator.CheckpointRequest{After: 7}) || control.Paused() {
		t.Fatalf("after the barrier: request %v, paused %t", last, control.Paused())
	}
}

func TestSpilledOutputIsPublishedOnceWhereverTheTaskFails(t *testing.T) {
	const rows = 60_000
	for _, diesAt := range []uint64{1, 3} {
		nc, store := serve(t), newMemoryOutput()
		r := openRig(t, nc, rigOptions{bufferBytes: testBufferBytes, store: store, gate: func(txn connector.Transaction) error {
			if txn.Checkpoint == diesAt {
				return connector.ErrPermanent
			}
			return nil
		}})
		for from := 0; from < rows; from += testBatchRows {
			r.write(from, testBatchRows)
			if held := bufferedBy(r.op.writer); held >= testBufferBytes {
				t.Fatalf("%d bytes are buffered", held)
			}
		}
		if len(r.op.spilled) < 3 {
			t.Fatalf("%d transactions were spilled", len(r.op.spilled))
		}
		s := r.barrier(1)
		check(t, nc, 0)
		r.op.Committed(operator.Commit{Checkpoint: 1})
		r.op.committer.wait()
		r.close()

		r = openRig(t, nc, rigOptions{store: store, restored: s.Items, restoredFrom: 1})
		r.await(1)
		check(t, nc, rows)
		next := store.LastUsedID() + 1
		r.write(rows, 10)
		r.barrier(next)
		r.op.Committed(operator.Commit{Checkpoint: next})
		r.await(1, next)
		check(t, nc, rows+10)
	}
}

func TestPartitionedFilesAreRolledAndSpilledBeforeTheyFillTheMemory(t *testing.T) {
	const partitions, batches, valueBytes = 20, 80, 50 << 10 // 80 MiB, in files that stay below the roll size
	rows, stored := schema.MustParse("value:utf8,p:int64"), schema.MustParse("value:utf8")
	dir, published := t.TempDir()+"/", make(chan uint64, 1)
	op := New(Deps{BufferBytes: 16 << 20, Open: func(context.Context, string, json.RawMessage, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
		return file.NewSink(file.SinkConfig{Path: dir, Schema: stored, Rows: rows, Partition: []file.Part{{Column: 1}}, RollAfter: time.Hour,
			NewEncoder: func() (format.Encoder, error) { return formats.NewEncoder("json", stored, format.Options{}) }})
	}})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(op.Open(&operator.Context{
		Identity: operator.Identity{PipelineUID: "p1", Operator: "out", Parallelism: 1}, Config: json.RawMessage("{}"), Inputs: []*schema.Schema{rows},
		Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, OutputStore: &memoryOutput{blobs: memblob.New(memblob.Options{})},
		Published: func(id uint64) { published <- id }, Fail: func(err error) { t.Error(err); close(published) },
	}))
	defer func() { must(op.Close()) }()
	value := strings.Repeat("x", valueBytes)
	for range batches {
		b := batch.NewBuilder(rows)
		for p := range partitions {
			b.Column(0).AppendString(value)
			b.Column(1).AppendInt64(int64(p))
			b.EndRow(0)
		}
		must(op.Process(0, b.Finish("", 0)))
	}
	if len(op.spilled) != 1 {
		t.Fatalf("%d transactions were spilled, want 1", len(op.spilled))
	}
	_, err := op.Barrier(element.Barrier{ID: 1, Actions: element.Checkpoint | element.Drain})
	must(err)
	op.Committed(operator.Commit{Checkpoint: 1})
	<-published
	names, err := filepath.Glob(dir + "*/*")
	must(err)
	total := 0
	for _, name := range names {
		info, err := os.Stat(name)
		must(err)
		total += int(info.Size())
	}
	if want := partitions * batches * (valueBytes + len("{\"value\":\"\"}\n")); total != want {
		t.Errorf("%d files have %d bytes, want %d", len(names), total, want)
	}
}

func TestManySmallChunksArePacked(t *testing.T) {
	id := connector.WriterID{Pipeline: "p", Sink: "s"}
	txn := connector.Transaction{Writer: id, Checkpoint: 1, Chunks: [][]byte{bytes.Repeat([]byte("x"), packedPieceBytes+1)}}
	for i := range 2000 {
		txn.Chunks = append(txn.Chunks, bytes.Repeat([]byte{byte(i)}, 1+i%17))
	}
	items, err := makeItems(id, encodeAll([]connector.Transaction{txn}), nil)
	if err != nil || len(items) != 1 || len(items[0].Data) != 3 {
		t.Fatalf("want a header and two pieces; %d items, %v", len(items), err)
	}
	if got, _, err := readItems(items, 0, 1, nil); err != nil || !reflect.DeepEqual(got, []connector.Transaction{txn}) {
		t.Fatalf("the transaction changed: %v", err)
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(slices.Collect(pack([][]byte{[]byte("one"), []byte("12345678")}))[0], 2)
	f.Add([]byte{255, 255, 255, 255, 255, 255, 255, 255}, 1)
	f.Fuzz(func(t *testing.T, stream []byte, count int) {
		chunks, err := unpack(stream, count)
		if err != nil && !errors.Is(err, errPacked) || err == nil && len(chunks) != count {
			t.Fatalf("%d chunks, want %d: %v", len(chunks), count, err)
		}
	})
}

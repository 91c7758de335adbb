package sink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// loggedTable is a database whose commit log can be truncated.
type loggedTable struct {
	*markedTable
	log []connector.Transaction
	// If rejected is not nil, the table rejects some rows, but only once, as if a constraint were then dropped.
	rejected map[string]bool
}

func keyBatch(key string) *batch.Batch {
	b := batch.NewBuilder(rowSchema)
	b.Column(0).AppendString(key)
	b.Column(1).AppendInt64(1)
	b.EndRow(0)
	return b.Finish("", 0)
}

func (d *loggedTable) Hooks() connector.SinkHooks {
	return connector.SinkHooks{PublishGroup: d.PublishGroup, Rollbacks: d, Republishes: true, OmitRows: d.OmitRows}
}

func (*loggedTable) OmitRows(chunks [][]byte, omit func(*batch.Batch, int) bool) ([][]byte, error) {
	rows := slices.DeleteFunc(strings.Fields(string(slices.Concat(chunks...))), func(row string) bool { return omit(keyBatch(row), 0) })
	return [][]byte{[]byte(strings.Join(rows, " "))}, nil
}

func (*loggedTable) Open(_ context.Context, id connector.WriterID) (connector.Writer, error) {
	return &keyWriter{id: id}, nil
}

func (d *loggedTable) Publish(ctx context.Context, t connector.Transaction) error {
	return d.PublishGroup(ctx, []connector.GroupMember{{Transactions: []connector.Transaction{t}, Reject: func(r *connector.Refused) error { return r }}})
}

// PublishGroup checks only the first transaction of each writer, like the database connectors.
func (d *loggedTable) PublishGroup(ctx context.Context, members []connector.GroupMember) error {
	seen := map[connector.WriterID]bool{}
	for _, t := range members[0].Transactions {
		if seen[t.Writer] {
			t.Previous = nil
		}
		seen[t.Writer] = true
		t, err := t.Loaded(ctx)
		if err := errors.Join(err, d.CheckMarks(ctx, t.Previous)); err != nil {
			return err
		}
		var refused connector.Refused
		d.edit(func() {
			if t.Checkpoint > d.marks[t.Writer] {
				t.Chunks, _ = d.OmitRows(t.Chunks, func(b *batch.Batch, _ int) bool {
					row := b.Columns[0].StringAt(0)
					if d.rejected == nil || d.rejected[row] || !strings.HasSuffix(row, "7") {
						return false
					}
					d.rejected[row], refused.Rows = true, append(refused.Rows, connector.RefusedRow{Of: b, Why: errors.New("invalid")})
					return true
				})
				d.marks[t.Writer], d.log = t.Checkpoint, append(d.log, t)
			}
		})
		if len(refused.Rows) > 0 {
			if err := members[0].Reject(&refused); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *loggedTable) lose(commits int) {
	d.edit(func() {
		d.log = d.log[:max(len(d.log)-commits, 0)]
		clear(d.marks)
		for _, t := range d.log {
			d.marks[t.Writer] = t.Checkpoint
		}
	})
}

// keyWriter writes the key of each batch's first row, and overwrites recycled memory.
type keyWriter struct {
	connector.DirectWriter
	id     connector.WriterID
	chunks [][]byte
	bytes  int
}

func (w *keyWriter) Write(b *batch.Batch) error {
	if !b.Schema.Equal(rowSchema) { // dead letters
		return nil
	}
	key := slices.Clone(b.Columns[0].BytesAt(0))
	w.chunks, w.bytes = append(w.chunks, key), w.bytes+len(key)
	return nil
}

func (*keyWriter) Flush(context.Context) error { return nil }

func (w *keyWriter) Buffered() int { return w.bytes }

func (*keyWriter) Recycle(t connector.Transaction) {
	for _, c := range t.Chunks {
		clear(c)
	}
}

func (w *keyWriter) Prepare(_ context.Context, id uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: id, Chunks: w.chunks}
	t.Marks, w.chunks, w.bytes = []connector.Mark{t.NewMark()}, nil, 0
	return t, nil
}

const retainingBuffer = 1 << 20

// retainingJob runs the tasks of a sink with real manifests and garbage collection.
type retainingJob struct {
	t        *testing.T
	table    *loggedTable
	store    *memoryOutput
	config   string
	tasks    []*Operator
	attempt  uint64
	last     uint64
	manifest atomic.Pointer[snapshot.Manifest]
	failed   atomic.Pointer[error]

	serial          int
	open, committed []string // the rows that were written
	stored          int64    // bytes of all checkpoints
}

func newRetainingJob(t *testing.T, config string, parallelism int) *retainingJob {
	j := &retainingJob{t: t, table: &loggedTable{markedTable: newMarkedTable()}, store: newMemoryOutput(), config: config}
	j.store.volumeBits = 0
	j.manifest.Store(&snapshot.Manifest{Meta: snapshot.Meta{Pipeline: "p1"}})
	t.Cleanup(j.stop)
	j.restart(parallelism)
	return j
}

func (j *retainingJob) must(err error) {
	if j.t.Helper(); err != nil {
		j.t.Fatal(err)
	}
}

func (j *retainingJob) stop() {
	for _, o := range j.tasks {
		_ = o.Close()
	}
	j.tasks, j.open = nil, nil
}

func (j *retainingJob) items(kinds ...string) (items []snapshot.Item) {
	for _, kind := range kinds {
		for _, ref := range j.manifest.Load().Items("out", kind) {
			item := snapshot.Item{Kind: kind, Key: ref.Key, Stored: ref.Chunks}
			if kind != snapshot.KindRetained && kind != snapshot.KindSpill {
				var err error
				item, err = snapshot.OpenItem(j.t.Context(), j.store.blobs, ref)
				j.must(err)
				for i := range item.Data {
					item.Data[i] = slices.Clone(item.Data[i]) // the manifest outlives this attempt
				}
			}
			items = append(items, item)
		}
	}
	return items
}

func (j *retainingJob) restart(parallelism int) {
	j.stop()
	j.attempt++
	j.store.claimed.Store(j.last)
	for task := range parallelism {
		restored := j.items(snapshot.KindRetained, snapshot.KindSpill, snapshot.KindMarks, snapshot.KindPendingMarks)
		for i, item := range j.items(snapshot.KindTransaction) {
			if i%parallelism == task {
				restored = append(restored, item)
			}
		}
		o := New(Deps{BufferBytes: retainingBuffer, Open: func(context.Context, string, json.RawMessage, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return j.table, nil
		}})
		j.must(o.Open(&operator.Context{
			Identity: operator.Identity{PipelineUID: "p1", Operator: "out", Task: task, Parallelism: parallelism},
			Config:   json.RawMessage(j.config), Inputs: []*schema.Schema{rowSchema}, Restored: restored, RestoredFrom: j.manifest.Load().Meta.Checkpoint,
			Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, Published: func(uint64) {}, Fail: func(err error) { j.failed.Store(&err) },
			DeadLetters: json.RawMessage("{}"), OutputStore: j.store, RetainedOutput: func(context.Context, string) ([]snapshot.Item, error) { return j.items(snapshot.KindRetained), nil },
		}))
		j.must(o.Link([]operator.Operator{o}))
		j.tasks = append(j.tasks, o)
	}
	j.notify()
}

func (j *retainingJob) notify() {
	for _, o := range j.tasks {
		o.Committed(operator.Commit{Checkpoint: j.manifest.Load().Meta.Checkpoint})
	}
	synctest.Wait()
}

func (j *retainingJob) write(task, size int) {
	j.serial++
	row := fmt.Sprintf("%06d", j.serial)
	j.must(j.tasks[task].Process(0, keyBatch(row+strings.Repeat(" ", size))))
	j.open = append(j.open, row)
}

// checkpoint commits a checkpoint without notifying the tasks. It returns false if a task holds it back.
func (j *retainingJob) checkpoint() bool {
	ctx := j.t.Context()
	j.last += 100 // spilled transactions use the IDs in between
	var snaps []snapshot.OperatorSnapshot
	for task, o := range j.tasks {
		s, err := o.Barrier(element.Barrier{ID: j.last, Actions: element.Checkpoint})
		j.must(err)
		if s.Ready != nil {
			select {
			case <-s.Ready:
			case <-time.After(time.Minute):
				return false
			}
		}
		snaps = append(snaps, snapshot.OperatorSnapshot{Operator: "out", Task: task, Items: s.Items})
	}
	part, err := snapshot.WritePart(ctx, j.store.blobs, snapshot.PartID{Pipeline: "p1", Checkpoint: j.last, Attempt: j.attempt, Worker: "w"}, snaps)
	j.must(err)
	m, err := snapshot.BuildManifest(j.manifest.Load(), snapshot.Meta{Pipeline: "p1", Checkpoint: j.last, Attempt: j.attempt}, []*snapshot.Part{part})
	j.must(err)
	name, _, err := snapshot.WriteManifest(ctx, j.store.blobs, m)
	j.must(err)
	encoded, _ := m.Encode()
	j.stored += part.ObjectBytes + int64(len(encoded))
	j.manifest.Store(m)
	_, err = snapshot.Sweep(ctx, j.store.blobs, snapshot.Roots{Pipeline: "p1", Newest: j.last, Kept: []*snapshot.Manifest{m}, KeptNames: []string{name}})
	j.must(err)
	j.committed, j.open = append(j.committed, j.open...), nil
	return true
}

func (j *retainingJob) commit(size int) bool {
	j.write(0, size)
	defer j.notify()
	return j.checkpoint()
}

func (j *retainingJob) setDown(down bool) { j.table.edit(func() { j.table.down = down }) }

// settle returns the job's failure. Without one, the table must contain each committed row that it has not rejected
// once, in the order of its writer.
func (j *retainingJob) settle() error {
	j.t.Helper()
	j.setDown(false)
	j.notify()
	time.Sleep(checkInterval + longestWait)
	synctest.Wait()
	if err := j.failed.Load(); err != nil {
		return *err
	}
	for _, o := range j.tasks {
		if p := o.ctx.Meter.Away.Load(); p != nil {
			j.t.Fatalf("the status still reports %q", p.Text)
		}
	}
	all := slices.Collect(maps.Keys(j.table.rejected))
	byWriter := map[connector.WriterID][]string{}
	for _, t := range j.table.log {
		rows := strings.Fields(string(t.Chunks[0]))
		all, byWriter[t.Writer] = append(all, rows...), append(byWriter[t.Writer], rows...)
		if !slices.IsSorted(byWriter[t.Writer]) {
			j.t.Fatalf("the rows of %s are out of order", t.Writer)
		}
	}
	if slices.Sort(all); !slices.Equal(all, j.committed) {
		j.t.Fatalf("the table has the rows %.10q, want %v", all, j.committed)
	}
	return nil
}

// Without spills and rescaling, every rollback must be repaired. With them, it can instead be reported.
func TestOutagesAndRollbacksLoseNoOutput(t *testing.T) {
	seed := testseed.Next(t)
	for run := range uint64(80) {
		synctest.Test(t, func(t *testing.T) {
			r, mayFail := rand.New(rand.NewPCG(seed, run)), false
			j := newRetainingJob(t, []string{"{}", `{"commit_group":"g"}`}[run%2], 1+r.IntN(3))
			if run%3 == 0 {
				j.table.rejected = map[string]bool{}
			}
			for range 6 {
				for range r.IntN(12) {
					for range []int{0, 1, 2, 3, 70}[r.IntN(5)] {
						j.write(r.IntN(len(j.tasks)), 1+r.IntN(1<<r.IntN(12)))
					}
					if r.IntN(30) == 0 {
						j.write(0, mergeBytes)
					} else if run%4 > 1 && r.IntN(12) == 0 {
						j.write(0, retainingBuffer)
						mayFail = true
					}
					if committed := j.checkpoint(); !committed && j.table.rejected != nil {
						return
					} else if !committed {
						j.restart(len(j.tasks))
						mayFail = true // output can have expired
						break
					}
					if r.IntN(4) > 0 {
						j.notify()
					}
					if r.IntN(5) == 0 {
						j.setDown(r.IntN(2) == 0)
					}
				}
				if synctest.Wait(); j.table.rejected != nil && !j.checkpoint() { // a crash before it repeats rejections
					return
				}
				if j.table.lose(r.IntN(3) * r.IntN(8)); r.IntN(3) == 0 {
					j.restart(len(j.tasks))
				} else if run%4 > 1 && r.IntN(4) == 0 {
					j.restart(1 + r.IntN(3))
					mayFail = true
				}
				if err := j.settle(); mayFail && errors.As(err, new(*connector.OutputLost)) {
					return
				} else if err != nil {
					t.Fatalf("run %d: %v", run, err)
				}
			}
		})
	}
}

func TestCheckpointsContinueDuringAnOutageUpToTheBufferLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, commits := newRetainingJob(t, "{}", 1), 0
		j.setDown(true)
		for j.commit(4096 - 6) {
			commits++
		}
		if want := retainingBuffer/4096 + 1; commits != want {
			t.Errorf("%d checkpoints were committed, want %d", commits, want)
		}
		if j.stored > 8*retainingBuffer {
			t.Errorf("the checkpoints took %d bytes for %d bytes of output", j.stored, retainingBuffer)
		}
		j.restart(2)
		j.must(j.settle())
	})
}

func TestLargeOutputIsStoredOnceAndRetainedUpToTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, commits = 800_000, 45
		j := newRetainingJob(t, "{}", 1)
		for range commits {
			j.commit(size)
		}
		if j.stored > size*commits*102/100 {
			t.Errorf("the checkpoints took %d bytes for %d bytes of output", j.stored, size*commits)
		}
		j.table.lose(maxRetainedBytes/size + 1)
		j.must(j.settle())
		if j.table.lose(maxRetainedBytes/size + 2); !errors.As(j.settle(), new(*connector.OutputLost)) {
			t.Error("the loss was not reported")
		}
	})
}

func TestRetainedOutputExpiresOnlyWhileTheDestinationIsAvailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newRetainingJob(t, "{}", 1)
		j.commit(1)
		j.setDown(true)
		j.table.lose(1)
		time.Sleep(2 * retainFor)
		j.checkpoint()
		j.must(j.settle())
		before := j.tasks[0].ctx.Meter.Moved()
		if j.must(j.tasks[0].Timers(time.Now().UnixMicro())); j.tasks[0].ctx.Meter.Moved() == before {
			t.Error("the expired output causes no checkpoint")
		}
		if j.checkpoint(); len(j.items(snapshot.KindRetained)) > 0 {
			t.Error("the output has not expired")
		}
	})
}

func FuzzRetainedFrames(f *testing.F) {
	frame, _ := encodeAll([]connector.Transaction{{Checkpoint: 1, Chunks: [][]byte{{1, 2}, {3}}}})[0].frame(nil)
	f.Add(slices.Concat(frame...))
	f.Fuzz(func(t *testing.T, b []byte) {
		all, _ := decodeFrames(b)
		if size := newEpoch(1, all).bytes; size > int64(len(b)) {
			t.Errorf("%d bytes were decoded as %d bytes of output", len(b), size)
		}
	})
}

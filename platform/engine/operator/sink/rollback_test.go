package sink

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// markedTable is a destination that contains only the last checkpoint of each writer.
type markedTable struct {
	mu      sync.Mutex
	marks   map[connector.WriterID]uint64
	down    bool
	written func(connector.Transaction) // is called with the lock held
}

func newMarkedTable() *markedTable { return &markedTable{marks: map[connector.WriterID]uint64{}} }

func (d *markedTable) edit(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

func (d *markedTable) snapshot() (restore func()) {
	var saved map[connector.WriterID]uint64
	d.edit(func() { saved = maps.Clone(d.marks) })
	return func() { d.edit(func() { d.marks = maps.Clone(saved) }) }
}

func (d *markedTable) Hooks() connector.SinkHooks {
	return connector.SinkHooks{PublishGroup: d.PublishGroup, Rollbacks: d}
}

func (*markedTable) Close() error { return nil }

func (*markedTable) Open(_ context.Context, id connector.WriterID) (connector.Writer, error) {
	return &markedTableWriter{deferredWriter{id: id}}, nil
}

func (d *markedTable) Publish(ctx context.Context, t connector.Transaction) error {
	if err := d.CheckMarks(ctx, t.Previous); err != nil || t.Doubt == connector.AssumePublished {
		return err
	}
	connector.ReportProgress(ctx)
	d.edit(func() {
		if d.marks[t.Writer] = max(d.marks[t.Writer], t.Checkpoint); d.written != nil {
			d.written(t)
		}
	})
	return nil
}

func (d *markedTable) PublishGroup(ctx context.Context, members []connector.GroupMember) error {
	for _, m := range members {
		for _, t := range m.Transactions {
			if err := d.Publish(ctx, t); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *markedTable) CheckMarks(_ context.Context, marks []connector.Mark) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.down {
		return errors.New("unavailable")
	}
	for _, m := range marks {
		if d.marks[m.Writer] < m.Checkpoint {
			return m.Lost("table t", d.marks[m.Writer])
		}
	}
	return nil
}

func (d *markedTable) ReadMarks(_ context.Context, w connector.WriterID) (marks []connector.Mark, err error) {
	d.edit(func() {
		if d.down {
			err = errors.New("unavailable")
		} else if d.marks[w] > 0 {
			marks = []connector.Mark{{Writer: w, Checkpoint: d.marks[w]}}
		}
	})
	return marks, err
}

type markedTableWriter struct{ deferredWriter }

// Write rejects the rows that have no key.
func (w *markedTableWriter) Write(b *batch.Batch) error {
	if b.Schema.Equal(rowSchema) && len(b.Columns[0].BytesAt(0)) == 0 {
		return &connector.Refused{Rows: []connector.RefusedRow{{Why: errors.New("no key")}}}
	}
	return w.deferredWriter.Write(b)
}

func (w *markedTableWriter) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	t, err := w.deferredWriter.Prepare(ctx, checkpoint)
	if t.Meta = nil; len(t.Chunks) > 0 {
		t.Marks = []connector.Mark{t.NewMark()}
	}
	return t, err
}

// markedJob runs the tasks of one sink in virtual time, and deals out their items as a worker does.
type markedJob struct {
	t      *testing.T
	table  *markedTable
	config string
	doubt  connector.Doubt
	tasks  []*Operator
	// mayRepeat is the result of catalog.Job.MayRepeat.
	mayRepeat bool

	checkpoint uint64
	items      []snapshot.Item

	mu     sync.Mutex
	failed error
}

func (j *markedJob) stop() {
	for _, o := range j.tasks {
		_ = o.Close()
	}
	j.tasks, j.failed = nil, nil
}

func (j *markedJob) restart(parallelism int, published bool) {
	j.stop()
	for task := range parallelism {
		var restored []snapshot.Item
		dealt := -1
		for _, it := range j.items {
			if it.Kind == snapshot.KindTransaction {
				if dealt++; published || dealt%parallelism != task {
					continue
				}
			}
			if it.Kind == snapshot.KindPendingMarks && published {
				it.Kind = snapshot.KindMarks
			}
			restored = append(restored, it)
		}
		place := func(_ string, options json.RawMessage) string {
			var o struct{ Table string }
			_ = json.Unmarshal(options, &o)
			return o.Table
		}
		o := New(Deps{Place: place, Open: func(context.Context, string, json.RawMessage, *schema.Schema, connector.SinkPlan) (connector.Sink, error) {
			return j.table, nil
		}})
		err := o.Open(&operator.Context{
			Identity: operator.Identity{PipelineUID: "p", Operator: "out", Task: task, Parallelism: parallelism},
			Config:   json.RawMessage(j.config), Inputs: []*schema.Schema{rowSchema}, Restored: restored, RestoredFrom: j.checkpoint, Doubt: j.doubt,
			ChecksLaterOutput: !j.mayRepeat,
			Log:               slog.New(slog.DiscardHandler), Meter: &operator.Meter{}, DeadLetters: json.RawMessage("{}"), Published: func(uint64) {},
			Fail: func(err error) {
				j.mu.Lock()
				defer j.mu.Unlock()
				j.failed = err
			},
		})
		if err := errors.Join(err, o.Link([]operator.Operator{o})); err != nil {
			j.t.Fatal(err)
		}
		j.tasks = append(j.tasks, o)
	}
	j.commit()
}

// prepare writes a row with the key to each of the tasks, and takes a checkpoint.
func (j *markedJob) prepare(key string, tasks ...int) {
	j.checkpoint, j.items = j.checkpoint+1, nil
	for task, o := range j.tasks {
		var err error
		if slices.Contains(tasks, task) {
			b := batch.NewBuilder(rowSchema)
			b.Column(0).AppendString(key)
			b.Column(1).AppendInt64(1)
			b.EndRow(0)
			err = o.Process(0, b.Finish("", 0))
		}
		s, prepared := o.Barrier(element.Barrier{ID: j.checkpoint, Actions: element.Checkpoint})
		if err := errors.Join(err, prepared); err != nil {
			j.t.Fatal(err)
		}
		j.items = append(j.items, s.Items...)
	}
}

func (j *markedJob) commit() {
	for _, o := range j.tasks {
		o.Committed(operator.Commit{Checkpoint: j.checkpoint})
	}
	synctest.Wait()
}

func (j *markedJob) publish(tasks ...int) {
	j.prepare("k", tasks...)
	j.commit()
}

// expect checks the range of the reported loss after the given time. A last checkpoint of 0 means no failure.
func (j *markedJob) expect(after time.Duration, found, last uint64) {
	j.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	var lost *connector.OutputLost
	if last == 0 && j.failed != nil || last != 0 && (!errors.As(j.failed, &lost) || lost.Found != found || lost.Mark.Checkpoint != last) {
		j.t.Fatalf("the job failed with %v, want the range (%d, %d]", j.failed, found, last)
	}
}

func (j *markedJob) expectRunning() {
	j.t.Helper()
	j.expect(time.Minute, 0, 0)
}

// In each case, two tasks have published checkpoints 1 and 2, and rollBack returns the destination to checkpoint 1.
var rollbackCases = map[string]func(j *markedJob, rollBack func()){
	"while idle": func(j *markedJob, rollBack func()) {
		j.expectRunning()
		rollBack()
		j.expect(checkInterval, 1, 2)
	},
	"before a transaction": func(j *markedJob, rollBack func()) {
		rollBack()
		j.publish(1)
		j.expect(0, 1, 2)
		j.restart(2, false)
		j.expect(0, 1, 2)
	},
	"while stopped": func(j *markedJob, rollBack func()) {
		j.stop()
		rollBack()
		j.restart(2, true)
		j.expect(0, 1, 2)
	},
	"during an outage": func(j *markedJob, rollBack func()) {
		j.table.edit(func() { j.table.down = true })
		rollBack()
		j.expectRunning()
		j.table.edit(func() { j.table.down = false })
		j.expect(checkInterval, 1, 2)
	},
	"of a writer that rescaling has retired": func(j *markedJob, _ func()) {
		restore := j.table.snapshot()
		j.publish(1)
		j.restart(1, true)
		j.publish()
		j.restart(3, true)
		j.publish()
		j.restart(1, true)
		j.expectRunning()
		restore()
		j.expect(checkInterval, 2, 3)
	},
	"of a transaction that another task has published": func(j *markedJob, _ func()) {
		restore := j.table.snapshot()
		j.prepare("k", 1)
		j.restart(2, false) // task 0 receives the transaction
		j.expectRunning()
		j.publish()
		j.restart(2, true)
		j.expectRunning()
		restore()
		j.expect(checkInterval, 2, 3)
	},
	"of dead letters": func(j *markedJob, _ func()) {
		restore := j.table.snapshot()
		j.prepare("", 0)
		j.commit()
		j.restart(2, true)
		j.expectRunning()
		restore()
		j.expect(checkInterval, 0, 3)
	},
	"after marks were adopted": func(j *markedJob, rollBack func()) {
		j.items = nil
		j.restart(2, true)
		if j.tasks[0].ctx.Meter.Moved() == 0 {
			j.t.Error("nothing causes a checkpoint that stores the marks")
		}
		j.publish()
		j.stop()
		rollBack()
		j.restart(2, true)
		j.expect(0, 1, 2)
	},
	"although the options have changed": func(j *markedJob, rollBack func()) {
		j.stop()
		rollBack()
		j.config = `{"options":{"host":"standby"}}`
		j.restart(2, true)
		j.expect(0, 1, 2)
	},
	"of the same table on an empty server": func(j *markedJob, _ func()) {
		j.stop()
		j.config = `{"mode":"upsert","options":{"table":"t","host":"first"}}`
		j.restart(2, false)
		j.publish()
		j.stop()
		j.table, j.config = newMarkedTable(), `{"mode":"upsert","options":{"table":"t","host":"second"}}`
		j.restart(2, true)
		j.expect(0, 0, 2)
	},
	"of a new destination, but not the switch to it": func(j *markedJob, _ func()) {
		j.prepare("k", 0)
		j.stop()
		j.table, j.config = newMarkedTable(), `{"options":{"host":"other"}}`
		restore := j.table.snapshot()
		j.restart(2, false)
		j.publish()
		j.restart(2, true)
		j.expectRunning()
		restore()
		j.expect(checkInterval, 0, 3)
	},
	"not of output that the checkpoint still contains": func(j *markedJob, rollBack func()) {
		j.stop()
		rollBack()
		j.restart(2, false)
		j.expectRunning()
	},
	"not of output that the user has skipped": func(j *markedJob, _ func()) {
		j.prepare("k", 0, 1)
		j.doubt = connector.AssumePublished
		j.restart(2, false)
		j.publish()
		j.doubt = connector.Undecided
		j.restart(2, true)
		j.expectRunning()
	},
	"not after restoring a savepoint": func(j *markedJob, rollBack func()) {
		j.stop()
		rollBack()
		j.checkpoint, j.mayRepeat = 0, true
		j.restart(2, true)
		j.expectRunning()
	},
	"not after resuming from an older checkpoint": func(j *markedJob, _ func()) {
		older := j.items
		j.publish(0, 1)
		j.items, j.mayRepeat = older, true
		j.restart(2, true)
		j.publish(0, 1)
		j.expectRunning()
	},
}

func TestARollbackOfTheDestinationIsDetected(t *testing.T) {
	for name, run := range rollbackCases {
		for variant, config := range map[string]string{"alone": "{}", "in a commit group": `{"commit_group":"g"}`} {
			t.Run(name+"/"+variant, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					j := &markedJob{t: t, table: newMarkedTable(), config: config}
					defer j.stop()
					j.restart(2, true)
					j.publish(0, 1)
					rollBack := j.table.snapshot()
					j.publish(0, 1)
					run(j, rollBack)
				})
			})
		}
	}
}

func TestAnEpochIsRepublishedIfOnlyItsOwnOutputIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &markedJob{t: t, table: newMarkedTable(), config: "{}"}
		defer j.stop()
		j.restart(1, true)
		j.publish(0)
		j.prepare("k", 0)
		j.prepare("k", 0) // carries the transaction of checkpoint 2
		var written []uint64
		j.table.written = func(t connector.Transaction) {
			if written = append(written, t.Checkpoint); len(written) == 1 {
				j.table.marks[t.Writer] = 1
			}
		}
		j.restart(1, false)
		j.expectRunning()
		if !slices.Equal(written, []uint64{2, 2, 3}) {
			t.Errorf("the transactions %v were written, want 2, 2 and 3", written)
		}
		if steps := j.tasks[0].ctx.Meter.PublishSteps.Load(); steps != 3 {
			t.Errorf("%d reports of progress were counted, want 3", steps)
		}
	})
}

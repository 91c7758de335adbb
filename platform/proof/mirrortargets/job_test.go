package mirrortargets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/mirrorkeys"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// job drives the operator and the sink as a task does.
type job struct {
	destination
	t      *testing.T
	keys   *operatortest.Run
	out    connector.Sink
	writer connector.Writer

	pipeline   string
	checkpoint uint64
	segments   [][]state.Entry
	saved      []byte
	marks      []connector.Mark

	rejected []string
	written  map[string]int // the number of rows that the sink has received, by table
}

func start(t *testing.T, to destination) *job {
	j := &job{destination: to, t: t, pipeline: "p", written: map[string]int{}}
	j.open()
	t.Cleanup(j.close)
	return j
}

func (j *job) open() {
	keys := mirrorkeys.New()
	keys.WatchStaleTables(func(table string) bool { return j.stale()[table] != "" })
	j.keys = operatortest.Open(j.t, operatortest.Spec{
		Plan: mirrorkeys.Plan, New: func() operator.Operator { return keys }, Config: fmt.Sprintf(`{"delete_dropped":%t}`, j.sink["on_drop"] == "drop"),
		Inputs: []native.Input{{Schema: mirror.Events}}, Key: []string{"action"},
	}, operatortest.KeepRows, j.segments...)
	j.out = must(connectors.OpenSink(j.t.Context(), j.env, j.kind+mirror.Suffix, must(json.Marshal(j.sink)), mirror.Events, connector.SinkPlan{}))
	if j.writer = must(j.out.Open(j.t.Context(), connector.WriterID{Pipeline: j.pipeline, Sink: "s"})); j.saved != nil {
		check(j.writer.Restore(j.saved))
	}
}

func (j *job) close() {
	j.keys.Close()
	check(errors.Join(j.writer.Close(), j.out.Close()))
}

func (j *job) restart() {
	j.close()
	j.open()
}

func (j *job) stale() map[string]string { return connector.SinkHooksOf(j.out).StaleTables() }

// table returns a definition with columns of the form "ID NAME TYPE". Those that are not nullable form the key.
func table(name string, columns ...string) *mirror.Table {
	t := &mirror.Table{Name: name}
	for _, text := range columns {
		var c mirror.Column
		must(fmt.Sscan(text, &c.ID, &c.Name, &c.Type))
		if t.Columns = append(t.Columns, c); !strings.HasSuffix(c.Type, "?") {
			t.Key = append(t.Key, c.Name)
		}
	}
	return t
}

func row(values ...any) operatortest.Row {
	for i, v := range values {
		if n, ok := v.(int); ok {
			values[i] = int64(n)
		}
	}
	return operatortest.Of(0, values...)
}

func (j *job) send(action mirror.Action, t *mirror.Table, rows ...operatortest.Row) {
	event, encoder := mirror.Event{Action: action, Table: t}, mirror.NewEncoder()
	if rows != nil {
		event.Rows = operatortest.Batch(nil, must(t.Schema()), rows)
		defer event.Rows.Release()
	}
	check(encoder.Append(event, 0))
	j.keys.Rows = nil
	if check(j.keys.Operator.Process(0, encoder.Finish("", 0))); j.keys.Rows == nil {
		return
	}
	b := operatortest.Batch(nil, mirror.Events, j.keys.Rows)
	defer b.Release()
	for i := range b.Len() {
		j.written[t.Name] += len(b.Columns[2].BytesAt(i))
	}
	err := j.writer.Write(b)
	if refused, ok := errors.AsType[*connector.Refused](err); ok {
		for _, r := range refused.Rows {
			j.rejected = append(j.rejected, fmt.Sprintf("%s %.7s", r.Of.Columns[0].BytesAt(r.Row), r.Of.Columns[2].BytesAt(r.Row)))
		}
		return
	}
	check(err)
}

func (j *job) snapshot(t *mirror.Table, rows ...operatortest.Row) {
	j.send(mirror.Mark, t)
	j.send(mirror.Change, t, rows...)
	j.send(mirror.Sweep, t)
}

func (j *job) prepare() connector.Transaction {
	j.checkpoint++
	t := must(j.writer.Prepare(j.t.Context(), j.checkpoint))
	j.segments, j.saved, t.Previous = append(j.segments, j.keys.Barrier()), j.writer.State(), j.marks
	must(j.keys.Operator.Barrier(element.Barrier{ID: j.checkpoint})).Keyed.Release() // the harness passes no ID
	return t
}

func (j *job) publish(t connector.Transaction) {
	err := j.out.Publish(j.t.Context(), t)
	for try := 0; err != nil && connector.ClassOf(err) == connector.Transient && try < 20; try++ {
		j.t.Log(err)
		err = j.out.Publish(j.t.Context(), t)
	}
	check(err)
	if detector := connector.SinkHooksOf(j.out).Rollbacks; detector != nil {
		j.marks = t.Marks
		check(detector.CheckMarks(j.t.Context(), t.Marks))
	}
}

func (j *job) commit() { j.publish(j.prepare()) }

// commitWithKill restarts the job when its publication passes a failpoint for the nth time, or else after the publication.
func (j *job) commitWithKill(place string, n int) {
	t := j.prepare()
	ctx, cancel := context.WithCancel(j.t.Context())
	defer cancel()
	disarm := failpoint.Arm(place, n, func() error { cancel(); return failpoint.ErrInjected })
	_ = j.out.Publish(ctx, t)
	disarm()
	j.restart()
	if secure := connector.SinkHooksOf(j.out).Secure; secure != nil {
		check(secure(j.t.Context(), []connector.Transaction{t}))
	}
	j.publish(t)
}

// expect compares a table with the destination, and returns the number of records that it has read.
func (j *job) expect(t *mirror.Table, want ...operatortest.Row) (records int) {
	j.t.Helper()
	ctx, columns, key := j.t.Context(), must(t.Schema()), t.Key
	if key == nil {
		columns, key = schema.MustParse(columns.String()+",_weir_row_id:utf8"), []string{"_weir_row_id"}
	}
	source := must(connectors.OpenSource(ctx, j.env, j.kind, must(json.Marshal(j.source(mirrortarget.Name("", t.Name, 50), strings.Join(key, ";")))), columns))
	defer source.Close()
	found := map[string]string{}
	for _, r := range j.readAll(source) {
		var id []any
		for _, name := range key {
			id = append(id, r.Values[columns.Index(name)])
		}
		if records++; j.kind == "iceberg" {
			id = []any{records}
		}
		if found[fmt.Sprint(id)] = fmt.Sprint(r.Values[:len(t.Columns)]); batch.TakesBack(r.Kind) {
			delete(found, fmt.Sprint(id))
		}
	}
	var texts []string
	for _, r := range want {
		texts = append(texts, fmt.Sprint(r.Values))
	}
	slices.Sort(texts)
	if got := slices.Sorted(maps.Values(found)); !slices.Equal(got, texts) {
		j.t.Fatalf("table %s after checkpoint %d:\n got %v\nwant %v\nstale: %v", t.Name, j.checkpoint, got, texts, j.stale())
	}
	return records
}

func (j *job) readAll(source connector.Source) (rows []operatortest.Row) {
	ctx := j.t.Context()
	for _, split := range must(source.Splits(ctx)) {
		reader := must(source.Open(ctx, split, nil))
		for f, err := reader.Next(ctx); !connector.AtEnd(err); f, err = reader.Next(ctx) {
			if check(err); len(f.Rejected) > 0 {
				j.t.Error(f.Rejected[0].Reason)
			}
			if f.Batch != nil {
				rows = append(rows, operatortest.RowsOf(f.Batch)...)
				f.Batch.Release()
			}
		}
		check(reader.Close())
	}
	return rows
}

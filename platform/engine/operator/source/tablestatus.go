package source

import (
	"sync"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// statusFunc is connector.LogProgress.Status. It can be nil.
type statusFunc func() []connector.TableStatus

func (f statusFunc) list() []connector.TableStatus {
	if f == nil {
		return nil
	}
	return f()
}

// tableTracker reports the tables of a shared log. The task only stores functions, which the readers of metrics call.
type tableTracker struct {
	sources []string // the operator ID for each table, or the only one of a mirror
	meter   *operator.Meter

	mu                 sync.Mutex
	emitted, committed statusFunc
	uncommitted        []checkpointStatus // oldest first
}

type checkpointStatus struct {
	id     uint64
	status statusFunc
}

func newTableTracker(members []*Operator, restored statusFunc) *tableTracker {
	t := &tableTracker{meter: members[0].ctx.Meter, emitted: restored, committed: restored}
	for _, m := range members {
		t.sources = append(t.sources, m.ctx.Operator)
	}
	t.meter.ReportTables(t.list)
	return t
}

func (t *tableTracker) advance(status statusFunc) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.emitted = status
}

func (t *tableTracker) barrier(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.uncommitted = append(t.uncommitted[:min(len(t.uncommitted), maxNoted-1)], checkpointStatus{id, t.emitted})
}

func (t *tableTracker) commit(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.uncommitted) > 0 && t.uncommitted[0].id <= id {
		t.committed, t.uncommitted = t.uncommitted[0].status, t.uncommitted[1:]
	}
}

// list returns the emitted progress, except that a table is not streaming until the end of its snapshot is committed. It
// requests that checkpoint, which a snapshot without rows would not cause.
func (t *tableTracker) list() []operator.TableStatus {
	t.mu.Lock()
	emitted, committed := t.emitted, t.committed
	t.mu.Unlock()
	type key struct{ source, table string }
	stored := map[key]connector.TableStatus{}
	for i, status := range committed.list() {
		stored[key{t.sourceOf(i), status.Name}] = status
	}
	var tables []operator.TableStatus
	for i, status := range emitted.list() {
		was, known := stored[key{t.sourceOf(i), status.Name}]
		if status.Phase == connector.TableStreaming && (was.Phase != status.Phase || was.Requested != status.Requested) {
			status.Phase, status.Detail, status.Copied = connector.TableResyncing, "waiting for a checkpoint", max(status.Copied, was.Copied)
			if !known || was.Phase == connector.TableSnapshotting {
				status.Phase = connector.TableSnapshotting
			}
			t.meter.Ripe.Add(1)
		}
		tables = append(tables, operator.TableStatus{TableStatus: status, Source: t.sourceOf(i)})
	}
	return tables
}

func (t *tableTracker) sourceOf(table int) string { return t.sources[min(table, len(t.sources)-1)] }

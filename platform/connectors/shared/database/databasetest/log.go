package databasetest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// Balances is the schema of the tables that a LogReplica maintains. The key is n.
var Balances = schema.MustParse("n:int64,v:int64?")

// LogReplica maintains copies of tables from a shared log, and takes and restores checkpoints as a job does.
type LogReplica struct {
	connector.LogProgress
	Tables []map[int64]int64

	t       *testing.T
	ctx     context.Context //nolint:containedctx // bounds the test
	sources []connector.Source
	reader  connector.LogReader

	positions   []connector.Position
	saved       []map[int64]int64
	unseen      map[int]map[int64]int64 // by table, the rows that have not occurred since its mark
	savedUnseen map[int]map[int64]int64
}

// NewLogReplica starts reading the given sources.
func NewLogReplica(t *testing.T, sources ...connector.Source) *LogReplica {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Deadline)
	r := &LogReplica{t: t, ctx: ctx}
	t.Cleanup(func() {
		cancel()
		r.Kill()
	})
	r.Restart(sources...)
	return r
}

// Checkpoint records the state, unless a transaction is incomplete.
func (r *LogReplica) Checkpoint() {
	if !r.InTransaction {
		r.positions, r.saved, r.savedUnseen = r.Positions(), cloneTables(r.Tables), cloneMarks(r.unseen)
	}
}

// Kill closes the reader.
func (r *LogReplica) Kill() {
	if r.reader != nil {
		_ = r.reader.Close()
		r.reader = nil
	}
}

// Restart returns to the last checkpoint, with the given tables added.
func (r *LogReplica) Restart(added ...connector.Source) {
	r.t.Helper()
	r.Kill()
	for _, s := range added {
		r.sources, r.positions, r.saved = append(r.sources, s), append(r.positions, nil), append(r.saved, map[int64]int64{})
	}
	if err := r.open(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *LogReplica) open() error {
	tables := make([]connector.LogTable, len(r.sources))
	for i, s := range r.sources {
		tables[i] = connector.LogTable{Source: s, After: r.positions[i]}
	}
	reader, err := connector.SourceHooksOf(r.sources[0]).OpenLog(r.ctx, tables)
	if err == nil {
		r.reader, r.LogProgress, r.Tables, r.unseen = reader, reader.Progress(), cloneTables(r.saved), cloneMarks(r.savedUnseen)
	}
	return err
}

// Failure reads until there is an error, and returns it. With restart, it first returns to the last checkpoint.
func (r *LogReplica) Failure(restart bool) (err error) {
	if restart {
		r.Kill()
		err = r.open()
	}
	for err == nil {
		var f connector.LogFetch
		f, err = r.reader.Next(r.ctx)
		f.Release()
	}
	return err
}

func cloneMarks(unseen map[int]map[int64]int64) map[int]map[int64]int64 {
	out := map[int]map[int64]int64{}
	for table, rows := range unseen {
		out[table] = maps.Clone(rows)
	}
	return out
}

func cloneTables(tables []map[int64]int64) []map[int64]int64 {
	out := slices.Clone(tables)
	for i := range out {
		out[i] = maps.Clone(out[i])
	}
	return out
}

// Read applies the next fetch.
func (r *LogReplica) Read() {
	r.t.Helper()
	r.read(r.ctx)
}

// ReadLimited applies the next fetch, which the reader is asked to limit to a number of rows.
func (r *LogReplica) ReadLimited(rows int) {
	r.t.Helper()
	limit := &fetchsize.Limit{}
	limit.Begin(rows)
	r.read(fetchsize.With(r.ctx, limit))
}

func (r *LogReplica) read(ctx context.Context) {
	r.t.Helper()
	f, err := r.reader.Next(ctx)
	if err != nil {
		r.t.Fatal(err)
	}
	r.applyFetch(f)
}

// CatchUp returns to the last checkpoint, reads the log to its end, takes a checkpoint, and closes the reader.
func (r *LogReplica) CatchUp() error {
	r.t.Helper()
	r.Kill()
	defer r.Kill()
	if err := r.open(); err != nil {
		return err
	}
	for drained := false; !drained || !r.Consistent(); {
		f, err := r.reader.Next(r.ctx)
		if err != nil {
			return err
		}
		drained = slices.ContainsFunc(f.Tables, func(part connector.TableFetch) bool { return part.Drained })
		r.applyFetch(f)
	}
	r.Checkpoint()
	return nil
}

func (r *LogReplica) applyFetch(f connector.LogFetch) {
	r.t.Helper()
	r.LogProgress = f.LogProgress
	for _, part := range f.Tables {
		if len(part.Rejected) > 0 {
			r.t.Fatalf("a row was rejected: %s", part.Rejected[0].Reason)
		}
		for _, line := range Changes(part.Batch) {
			r.apply(part.Table, line)
		}
	}
}

func (r *LogReplica) apply(table int, change string) {
	var row struct{ N, V int64 }
	if err := json.Unmarshal([]byte(change[1:]), &row); err != nil {
		r.t.Fatal(err)
	}
	switch rows := r.Tables[table]; change[0] {
	case 'T':
		clear(rows)
	case 'M':
		r.unseen[table] = maps.Clone(rows)
	case 'S':
		if r.unseen[table] == nil {
			r.t.Fatal("a sweep has no mark")
		}
		for n := range r.unseen[table] {
			delete(rows, n)
		}
		delete(r.unseen, table)
	case '-':
		delete(rows, row.N)
	default:
		rows[row.N] = row.V
		delete(r.unseen[table], row.N)
	}
}

// Consistent reports whether the copies claim to be the tables at one point in commit order.
func (r *LogReplica) Consistent() bool { return !r.InTransaction && r.Snapshot == "" }

// Total returns the sum of the balances in the first n tables.
func (r *LogReplica) Total(n int) (sum int64) {
	for _, table := range r.Tables[:n] {
		for _, v := range table {
			sum += v
		}
	}
	return sum
}

// Equals reports whether the copy of a table has the given rows, each of which is n and v separated by a space.
func (r *LogReplica) Equals(table int, rows []string) bool {
	var got []string
	for n, v := range r.Tables[table] {
		got = append(got, fmt.Sprint(n, v))
	}
	return slices.Equal(Sorted(got), Sorted(rows))
}

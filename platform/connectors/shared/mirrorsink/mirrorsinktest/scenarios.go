package mirrorsinktest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Scenarios tests the behavior that Model does not cover.
func Scenarios(t *testing.T, db Database) {
	for name, scenario := range map[string]func(*Harness){
		"ownership": ownership, "drops": drops, "isolation": isolation, "rejections": rejectedRows, "keyless": keyless,
		"foreign keys": foreignKeys, "rollback": rollback, "new pipeline": newPipeline, "new key": newKey, "rounding": rounding,
	} {
		t.Run(name, func(t *testing.T) { scenario(New(t, db)) })
	}
}

const idColumn, valueColumn = "1 id int32 integer", "2 v int32 integer"

func ownership(h *Harness) {
	t := h.Table("t", "id", idColumn)
	h.Snapshot(t, `{"id":1}`)
	h.Commit()
	h.Exec("DROP TABLE @.t;\nCREATE TABLE @.t (id int PRIMARY KEY);\nINSERT INTO @.t VALUES (9)")
	h.Send(mirror.Truncate, t)
	h.Commit()
	h.ExpectStale("t")
	h.Snapshot(t, `{"id":1}`)
	h.Commit()
	h.Expect("SELECT * FROM @.t", "1", "9")
	h.Config.Exclusive = true
	h.Restart()
	h.ExpectStale("t")
	h.Snapshot(t, `{"id":1}`)
	h.Commit()
	h.Expect("SELECT * FROM @.t", "1")
	h.Expect("SELECT * FROM @." + mirrorsink.KeyTable)
	h.ExpectStale()
}

func drops(h *Harness) {
	narrow := h.Table("t", "id", idColumn)
	h.Snapshot(h.Table("t", "id", idColumn, "2 v utf8 text"), `{"id":1,"v":"old"}`)
	h.Snapshot(h.Table("t", "id", idColumn, valueColumn), `{"id":1,"v":5}`)
	h.Snapshot(narrow, `{"id":1}`)
	h.Send(mirror.Drop, narrow)
	h.Snapshot(h.Table("t", "id", idColumn, valueColumn), `{"id":2,"v":6}`)
	h.Commit()
	h.Expect("SELECT id, v_dropped_1, v FROM @.t_dropped_1", "1 old 5")
	for _, step := range [][2]string{{mirror.StopDropped, "2 6"}, {mirror.DropDropped, "3"}} {
		h.Config.OnDrop = step[0]
		h.Restart()
		h.Snapshot(narrow, `{"id":3}`)
		h.Commit()
		h.Expect("SELECT * FROM @.t", step[1])
	}
	h.Exec("CREATE TABLE @.theirs (id int PRIMARY KEY)")
	h.Send(mirror.Drop, h.Table("theirs", "id", idColumn))
	h.Send(mirror.Drop, narrow)
	h.Commit()
	h.Expect("SELECT table_name FROM information_schema.tables WHERE table_schema = '@' AND table_name LIKE 't%'", "theirs", "t_dropped_1")
}

func isolation(h *Harness) {
	h.Exec("CREATE TABLE @.a (id int PRIMARY KEY, v int);\nCREATE TABLE @.b (id int PRIMARY KEY, v int, FOREIGN KEY (id) REFERENCES @.a (id))")
	all := func(action mirror.Action, rows ...string) {
		for _, name := range []string{"a", "b", "c"} {
			h.Send(action, h.Table(name, "id", idColumn, valueColumn), rows...)
		}
		h.Commit()
	}
	const counts = "SELECT (SELECT count(*) FROM @.a), (SELECT count(*) FROM @.b), (SELECT count(*) FROM @.c)"
	all(mirror.Mark)
	h.Exec("ALTER TABLE @.a DROP COLUMN v")
	all(mirror.Change, `{"id":1}`)
	h.Restart()
	h.ExpectStale("a", "b")
	all(mirror.Change, `{"id":2}`)
	h.Expect(counts, "0 0 2")
	all(mirror.Mark)
	all(mirror.Change, `{"id":1}`, `{"id":2}`)
	h.Expect(counts, "2 2 2")
	h.ExpectStale()
}

func rejectedRows(h *Harness) {
	h.Exec("CREATE TABLE @.t (id int PRIMARY KEY, v int UNIQUE CHECK (v > 0), twice int GENERATED ALWAYS AS (v * 2) STORED)")
	t := h.Table("t", "id", idColumn, valueColumn, "3 twice int32 integer")
	h.Snapshot(t, `{"id":1,"v":1,"twice":2}`, `{"id":2,"v":2}`, `{"id":3,"v":-1}`)
	h.Snapshot(h.Table("other", "id", idColumn, "2 v int32 integer, injected integer"), `{"id":1}`)
	h.Send(mirror.Change, t, `{"id":4,"v":-1}`)
	h.Commit("table t: ", "table t: ")
	h.Send(mirror.Change, t, `{"id":1,"v":2}`, `{"id":2,"v":1}`, `{"id":5,"v":0}`)
	h.Commit("table t: ")
	h.Expect("SELECT * FROM @.t", "1 2 4", "2 1 2")
	h.Expect("SELECT * FROM @.other", "1 null")
}

func keyless(h *Harness) {
	t := h.Table("t", "", "1 v utf8 unknown_type", "2 f float32 unknown_type")
	large := `{"v":"` + strings.Repeat("x", 3<<20) + `"}`
	h.Snapshot(t, `{"v":"a","f":0.1}`, `{"v":"a","f":0.1}`, `{"v":"a","f":0.1}`, `{"v":""}`, `{}`, large, large)
	h.Commit()
	h.Send(mirror.Change, t, `-{"v":"a","f":0.1}`, `-{"v":"a","f":0.1}`, `-{}`, "-"+large)
	h.Commit()
	h.Expect("SELECT length(v) FROM @.t", "0", "1", "3145728")
}

func foreignKeys(h *Harness) {
	h.Exec(`CREATE TABLE @.a (id int PRIMARY KEY, v int);
		CREATE TABLE @.b (id int PRIMARY KEY, v int NOT NULL, FOREIGN KEY (v) REFERENCES @.a (id));
		ALTER TABLE @.a ADD FOREIGN KEY (v) REFERENCES @.b (id)`)
	a, b := h.Table("a", "id", idColumn, valueColumn), h.Table("b", "id", idColumn, valueColumn)
	for _, t := range []*mirror.Table{b, a} {
		h.Snapshot(t, `{"id":1,"v":1}`)
		h.Commit()
	}
	h.Config.EnforceForeignKeys, h.Config.Exclusive, h.Config.WindowBytes = true, true, 4096
	h.Restart()
	for _, t := range []*mirror.Table{b, a} {
		for range 10 { // more than one window
			h.Send(mirror.Change, t, `{"id":2,"v":2}`, `-{"id":1}`)
		}
	}
	h.Send(mirror.Change, b, `{"id":3,"v":99}`)
	h.Commit("table b: ")
	h.Expect("SELECT * FROM @.a, @.b", "2 2 2 2")
	h.Send(mirror.Change, a, `{"id":2}`)
	h.Send(mirror.Truncate, a)
	h.Send(mirror.Truncate, b)
	h.Commit()
	h.Expect("SELECT * FROM @.a")
	h.Snapshot(b, `{"id":1,"v":1}`)
	h.Commit()
	h.ExpectStale("a", "b")
}

func rollback(h *Harness) {
	t, ctx := h.Table("t", "", idColumn), h.t.Context()
	h.Snapshot(t, `{"id":1}`)
	h.Commit()
	h.Send(mirror.Change, t, `{"id":2}`, `{"id":3}`)
	lost := h.prepare()
	h.must(h.Sink.Publish(ctx, lost))
	h.Exec("DELETE FROM @.t WHERE id > 1;\nUPDATE @.marks SET checkpoint = 1")
	h.Send(mirror.Change, t, `{"id":4}`)
	next := h.prepare()
	err := h.Sink.Publish(ctx, next)
	if !errors.As(err, new(*connector.OutputLost)) {
		h.t.Fatalf("the rollback was not detected: %v", err)
	}
	lost.Republished = true
	lost.Chunks, err = connector.SinkHooksOf(h.Sink).OmitRows(lost.Chunks, func(b *batch.Batch, row int) bool { return b.Columns[2].StringAt(row) == `{"id":3}` })
	h.must(err)
	h.must(h.publishSpilled([]connector.Transaction{lost, next}))
	h.must(connector.SinkHooksOf(h.Sink).Rollbacks.CheckMarks(ctx, next.Marks))
	h.Expect("SELECT * FROM @.t", "1", "2", "4")
}

// newPipeline checks that taking over a table requires consent, and that the earlier column IDs are not mistaken for renames.
func newPipeline(h *Harness) {
	h.Snapshot(h.Table("t", "id", idColumn, valueColumn), `{"id":1,"v":7}`, `{"id":2,"v":8}`)
	h.Commit()
	h.pipeline, h.marks = "other", nil
	h.Restart()
	h.Snapshot(h.Table("t", "id", idColumn, valueColumn), `{"id":3,"v":3}`)
	h.Commit()
	h.Expect("SELECT * FROM @.t", "1 7", "2 8")
	h.Config.Exclusive = true
	h.Restart()
	h.ExpectStale("t")
	defer h.ExpectStale()
	h.Snapshot(h.Table("t", "id", "2 id int32 integer", "1 v int32 integer"), `{"id":1,"v":9}`)
	h.Commit()
	h.Expect("SELECT * FROM @.t", "1 9")
}

func newKey(h *Harness) {
	h.Snapshot(h.Table("t", "", idColumn), `{"id":1}`, `{"id":1}`)
	h.Snapshot(h.Table("t", "id", idColumn), `{"id":1}`)
	h.Snapshot(h.Table("t", "v", idColumn, valueColumn), `{"id":1,"v":1}`, `{"id":1,"v":2}`)
	h.Snapshot(h.Table("t", "w", idColumn, "2 w int64 bigint"), `{"w":5000000000}`)
	h.Commit()
	h.Expect("SELECT * FROM @.t_dropped_1", "1", "1")
	h.Expect("SELECT * FROM @.t", "null 5000000000")
}

func rounding(h *Harness) {
	for i, c := range []struct{ kind, native, narrow string }{
		{"utf8", "numeric(10,4)", "numeric(20,2)"},
		{"utf8", "timestamp(6)", "timestamp(3)"},
		{"utf8", "timestamp(0)", "date"},
		{"float64", "double precision", "float(24)"},
		{"int64", "bigint", "double precision"},
	} {
		name := fmt.Sprint("t", i)
		snapshotInto := func(stored string) {
			h.Exec(fmt.Sprintf("DROP TABLE IF EXISTS @.%s;\nCREATE TABLE @.%[1]s (id int PRIMARY KEY, v %s NULL)", name, stored))
			h.Snapshot(h.Table(name, "id", idColumn, "2 v "+c.kind+" "+c.native), `{"id":1}`)
			h.Commit()
		}
		snapshotInto(c.narrow)
		h.ExpectStale(name)
		snapshotInto(c.native)
		h.ExpectStale()
	}
}

// BlockedDDL checks that DDL stops waiting for a reader, and finally stops only its table. run executes SQL on one other connection.
func BlockedDDL(h *Harness, run func(sql string) error) {
	h.Config.MaxLockWait = time.Millisecond // so that the second attempt is the last
	h.Restart()
	h.Snapshot(h.Table("t", "id", idColumn), `{"id":1}`)
	h.Commit()
	h.must(errors.Join(run("BEGIN"), run("SELECT * FROM "+h.Config.Schema+".t")))
	h.Snapshot(h.Table("t", "id", idColumn, valueColumn), `{"id":1,"v":2}`)
	h.Snapshot(h.Table("other", "id", idColumn), `{"id":3}`)
	t := h.prepare()
	ctx, cancel := context.WithTimeout(h.t.Context(), 60*time.Second)
	defer cancel()
	if err := h.Sink.Publish(ctx, t); err == nil || ctx.Err() != nil || connector.ClassOf(err) != connector.Transient {
		h.t.Fatalf("got %v, want a lock timeout", err)
	}
	h.Expect("SELECT * FROM @.t", "1")
	h.must(h.Sink.Publish(h.t.Context(), t))
	h.ExpectStale("t")
	h.Expect("SELECT * FROM @.other", "3")
	h.must(run("COMMIT"))
	h.Snapshot(h.Table("t", "id", idColumn, valueColumn), `{"id":1,"v":2}`)
	h.Commit()
	h.ExpectStale()
	h.Expect("SELECT * FROM @.t", "1 2")
}

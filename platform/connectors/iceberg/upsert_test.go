package iceberg

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

func city(id int, name string) string { return fmt.Sprintf(`{"id":%d,"city":%q}`, id, name) }

func deleted(id int) string { return fmt.Sprintf(`-{"id":%d}`, id) }

func TestUpserts(t *testing.T) {
	e := startEngines(t)
	t.Run("random changes in a directory", func(t *testing.T) { randomChanges(t, e.inDirectory(t), "") })
	t.Run("random changes that move rows between partitions", func(t *testing.T) { randomChanges(t, e.inCatalog(t), "city") })

	t.Run("another engine rewrites the rows during a commit", func(t *testing.T) {
		l := e.inCatalog(t)
		l.cfg.Key = []string{"id"}
		s := sinkOf(t, l.cfg, cities, "")
		commitRows(t, s, 1, city(1, "a"), city(2, "a"), city(3, "a"), city(4, "a"))
		l.before("add-snapshot", func() {
			l.do(l.python, object{"do": "delete", "where": "id == 1"}) // copy-on-write: the other rows move
			l.do(l.python, object{"do": "append", "rows": []object{{"id": 5, "city": "a"}, {"id": 6, "city": "a"}}})
		})
		commitRows(t, s, 2, city(2, "b"), deleted(3), city(5, "b"))
		l.check("after the conflict", cities, city(2, "b"), city(4, "a"), city(5, "b"), city(6, "a"))
		same(t, "orphans", l.orphans(), nil)
		commitRows(t, s, 3, deleted(4), deleted(6), deleted(99))
		l.check("after deletes", cities, city(2, "b"), city(5, "b"))
		if summary := l.metadata().CurrentSnapshot().Summary; summary.Operation != table.OpDelete || summary.Properties["total-data-files"] != "1" || summary.Properties["total-delete-files"] != "0" {
			t.Errorf("files without live rows were not removed: %v", summary)
		}
	})

	t.Run("buffered changes precede those of a revision with a new column", func(t *testing.T) {
		l := e.inCatalog(t)
		l.cfg.Key = []string{"id"}
		commitRows(t, sinkOf(t, l.cfg, cities, ""), 1, city(1, "a"), city(2, "a"))
		old := openWriter(t, sinkOf(t, l.cfg, cities, ""))
		apply(t, old, cities, deleted(1), city(3, "old"), city(4, "old"))

		const wider = "id:int64,size:int64,city:utf8?"
		l.cfg.AddColumns = true
		l.before("add-schema", func() { l.do(l.python, object{"do": "add column", "column": "note"}) })
		s := sinkOf(t, l.cfg, wider, "")
		w := openWriter(t, s)
		if err := w.Restore(old.State()); err != nil {
			t.Fatal(err)
		}
		mustPublish(t, s, prepare(t, s, w, 2, `{"id":3,"city":"new","size":7}`))
		l.check("rows", cities+",note:utf8?,size:int64?",
			`{"id":2,"city":"a","note":null,"size":null}`, `{"id":3,"city":"new","note":null,"size":7}`, `{"id":4,"city":"old","note":null,"size":null}`)
		if d, err := NewSource(SourceConfig{Config: l.cfg}).describe(t.Context()); err != nil || !slices.Equal(d.Key, l.cfg.Key) {
			t.Errorf("identifier fields %v, error %v", d.Key, err)
		}
	})

	t.Run("the key and other columns are promoted", func(t *testing.T) {
		const narrow, wide = "id:int32,f:float32?,n:int32?", "id:int64,f:float64?,n:int64?"
		row := func(id, n int) string { return fmt.Sprintf(`{"id":%d,"f":0.5,"n":%d}`, id, n) }
		for _, partition := range []string{"", "n"} {
			l := e.inDirectory(t)
			l.cfg.Key, l.cfg.AddColumns = []string{"id"}, true
			commitRows(t, sinkOf(t, l.cfg, narrow, partition), 1, row(-1, 1), row(2, 1), row(3, 1), row(4, 2))
			commitRows(t, sinkOf(t, l.cfg, wide, partition), 2, deleted(-1), deleted(4), row(2, 1<<40), row(1<<40, 1))
			l.check("partitioned by "+partition, wide, row(1<<40, 1), row(2, 1<<40), row(3, 1))
		}
	})

	t.Run("a partition column whose name is invalid in Avro", func(t *testing.T) {
		const columns = "id:int64,`größe`:utf8?"
		l := e.inDirectory(t)
		l.cfg.Key = []string{"id"}
		s := sinkOf(t, l.cfg, columns, "größe")
		commitRows(t, s, 1, `{"id":1,"größe":"S"}`, `{"id":2,"größe":"S"}`)
		commitRows(t, s, 2, `{"id":1,"größe":"M"}`)
		same(t, "rows", l.python.do(t, object{"do": "rows", "folder": l.cfg.Location, "where": `"größe" == 'S'`}), []string{"1 files", `{"id": 2, "größe": "S"}`})
	})
}

// randomChanges compares a table with a map. The sink compacts, expires snapshots, and is killed at each step.
func randomChanges(t *testing.T, l *lake, partition string) {
	l.cfg.Key, l.cfg.Compact, l.cfg.Retention, l.cfg.CommitEvery, l.cfg.CommitBytes = []string{"id"}, true, time.Millisecond, 1000*time.Hour, 1<<20
	random, model, compactions := rand.New(rand.NewPCG(31, 1)), map[int]string{}, 0
	var state []byte
	var published []connector.Transaction
	for checkpoint := uint64(1); checkpoint <= 60; checkpoint++ {
		s := sinkOf(t, l.cfg, cities, partition)
		w := openWriter(t, s)
		if state != nil {
			if err := w.Restore(state); err != nil {
				t.Fatal(err)
			}
		}
		for range 1 + random.IntN(12) {
			id := random.IntN(10 + 90*random.IntN(2)) // a few keys change several times per commit
			if random.IntN(4) == 0 {
				apply(t, w, cities, deleted(id))
				delete(model, id)
				continue
			}
			model[id] = []string{city(id, "Oslo"), city(id, ""), fmt.Sprintf(`{"id":%d,"city":null}`, id)}[random.IntN(3)]
			apply(t, w, cities, model[id])
		}
		if checkpoint%3 != 1 { // otherwise the changes stay in the writer's state
			connector.WriterHooksOf(w).Finish()
		}
		txn, err := w.Prepare(t.Context(), checkpoint)
		if err != nil {
			t.Fatal(err)
		}
		if state = w.State(); state != nil {
			continue
		}
		// The first hit is in the commit, and the second in the compaction or the expiry.
		disarm := failpoint.Fail([]string{failpoint.SinkChunkPublished, failpoint.SinkAckLost}[random.IntN(2)], 1+random.IntN(4))
		_ = s.Publish(t.Context(), txn)
		disarm()
		published = append(published, txn)
		restarted := sinkOf(t, l.cfg, cities, partition)
		mustPublish(t, restarted, txn)
		mustPublish(t, restarted, published[random.IntN(len(published))]) // its snapshot may have expired
		want := slices.Sorted(maps.Values(model))
		if l.metadata().CurrentSnapshot().Summary.Operation == table.OpReplace {
			compactions++
			l.check(fmt.Sprint("compaction at checkpoint ", checkpoint), cities, want...)
		} else if checkpoint%6 == 0 {
			l.check(fmt.Sprint("checkpoint ", checkpoint), cities, want...)
		} else {
			same(t, fmt.Sprint("checkpoint ", checkpoint), readAll(t, l.cfg, cities), want)
		}
		if l.orphans(); t.Failed() {
			return
		}
	}
	if compactions == 0 {
		t.Error("the table was never compacted")
	}
}

func TestKeysOfAllTypes(t *testing.T) {
	for kind, values := range map[string][2]string{
		"int16": {"-3", "7"}, "bool": {"false", "true"}, "float64": {"-0.5", "2.5"}, "decimal(20,2)": {"-300.50", "1.25"}, "date32": {`"1969-12-31"`, `"2026-01-02"`},
		"timestamp": {`"2026-01-02T03:04:05Z"`, `"2026-01-02T03:04:06Z"`}, "utf8": {`"longer than the bounds: a"`, `"longer than the bounds: b"`}, "utf8?": {`""`, "null"},
	} {
		columns, cfg := "k:"+kind+",n:int8,v:int32", Config{Location: "file://" + t.TempDir(), Key: []string{"k", "n"}}
		row := func(k, n, v int) string { return fmt.Sprintf(`{"k":%s,"n":%d,"v":%d}`, values[k], n, v) }
		s := sinkOf(t, cfg, columns, "")
		commitRows(t, s, 1, row(0, 0, 1), row(0, 1, 2), row(1, 0, 3), row(1, 1, 4))
		commitRows(t, s, 2, row(0, 0, 5))
		commitRows(t, s, 3, "-"+row(1, 1, 0))
		same(t, kind, readAll(t, cfg, "v:int32"), []string{`{"v":2}`, `{"v":3}`, `{"v":5}`})
	}
}

func TestColumnsAreAddedAtAnyDepth(t *testing.T) {
	cfg := Config{Location: "file://" + t.TempDir(), AddColumns: true}
	put(t, sinkOf(t, cfg, "id:int64,items:list<struct<x:int32>>", ""), 1, `{"id":1,"items":[{"x":1}]}`)
	for _, incompatible := range []string{"id:utf8", "id:int64,ID:int64"} {
		if _, err := sinkOf(t, cfg, incompatible+",items:list<struct<x:int32>>,never:int32", "").Open(t.Context(), writerID); !errors.Is(err, connector.ErrPermanent) {
			t.Errorf("%s: %v", incompatible, err)
		}
	}
	put(t, sinkOf(t, cfg, "id:int64,tags:map<utf8,int32>,items:list<struct<x:int32,y:utf8>>", ""), 2, `{"id":2,"tags":{"k":3},"items":[{"x":2,"y":"z"}]}`)
	same(t, "rows", startOthers(t).do(t, object{"do": "rows", "folder": cfg.Location}),
		[]string{"2 files", `{"id": 1, "items": [{"x": 1, "y": null}], "tags": null}`, `{"id": 2, "items": [{"x": 2, "y": "z"}], "tags": [["k", 3]]}`})
}

func TestACommitWithTooManyKeysToSort(t *testing.T) {
	const keys = maxSortedKeys + 1
	cfg := Config{Location: "file://" + t.TempDir(), Key: []string{"id"}}
	s := sinkOf(t, cfg, "id:int64", "")
	for i, id := range []int{0, 1, keys, keys + 1} { // the files of the middle two are at the ends of the range
		put(t, s, uint64(i+1), fmt.Sprintf(`{"id":%d}`, id))
	}
	lines := make([]string, keys)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"id":%d}`, i+1)
	}
	put(t, s, 5, lines...)
	if rows := readAll(t, cfg, "id:int64"); len(rows) != keys+2 {
		t.Errorf("%d rows, want %d", len(rows), keys+2)
	}
}

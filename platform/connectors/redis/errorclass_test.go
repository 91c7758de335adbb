package redis

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

var guarantees = []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}

func TestErrorClasses(t *testing.T) {
	s := redistest.Shared(t)
	columns := schema.MustParse("s:utf8?")
	setting := func(name, during, after string) connectortest.Outage {
		return func(t *testing.T) func() {
			t.Helper()
			s.Ask(t, "CONFIG", "SET", name, during)
			return func() { s.Ask(t, "CONFIG", "SET", name, after) }
		}
	}
	for _, g := range guarantees {
		s.Ask(t, "FLUSHALL")
		key := ""
		connectortest.ErrorClasses(t, connectortest.ErrorCase{
			Open: func(t *testing.T, dial connectortest.Dial) connector.Sink {
				t.Helper()
				return sinkOf(t, SinkConfig{Schema: columns, Prefix: "class:", Key: []string{"s"}, Guarantee: g}, dial)
			},
			Rows: func(n int) *batch.Batch {
				lines := make([]string, n)
				for i := range lines {
					key += "x"
					lines[i] = `{"s":"` + key + `"}`
				}
				return databasetest.Made(t, columns, lines...)
			},
			BadRows: func() *batch.Batch { return databasetest.Made(t, columns, `{"s":null}`) },
			Visible: func(t *testing.T) []string { return s.Ask(t, "KEYS", "class:*") },
			Outages: map[string]connectortest.Outage{
				"out of memory":    setting("maxmemory", "1", "0"),
				"too few replicas": setting("min-replicas-to-write", "1", "0"),
			},
		})
	}
}

func TestKeysWithTheSameNameDoNotOverwriteEachOther(t *testing.T) {
	s := redistest.Shared(t)
	columns := schema.MustParse("x:utf8,y:utf8?,v:int64?")
	for _, g := range guarantees {
		s.Ask(t, "FLUSHALL")
		sink, checkpoint := sinkOf(t, SinkConfig{Schema: columns, Prefix: "h:", Key: []string{"x", "y"}, Guarantee: g}, nil), uint64(0)
		put := func(refusals int, lines ...string) {
			t.Helper()
			checkpoint++
			refused := databasetest.Put(t, sink, checkpoint, databasetest.Made(t, columns, lines...))
			if len(refused) != refusals || refusals > 0 && !strings.Contains(refused[0], "stores a row with a different key") {
				t.Errorf("%s: %q: refused %q, want %d", g, lines, refused, refusals)
			}
		}
		put(1, `{"x":"plain","y":"key"}`, `{"x":"a:b","y":"c","v":1}`, `{"x":"a","y":"b:c","v":2}`)
		put(0, `{"x":"a:b","y":"c","v":3}`, `-{"x":"a","y":"b:c"}`)
		databasetest.Same(t, s.Ask(t, "HGETALL", "h:a:b:c"), []string{"x", "a:b", "y", "c", "v", "3"})

		s.Ask(t, "SET", "h:not:hash", "text")
		l := NewLookup(LookupConfig{Server: server(t), Prefix: "h:", Schema: columns, Key: []string{"x", "y"}, Asked: []string{"x", "y"}})
		keys := databasetest.Made(t, columns, `{"x":"not","y":"hash"}`, `{"x":"a","y":"b:c"}`, `{"x":"a:b","y":"c"}`)
		found, of, err := l.Find(t.Context(), keys)
		var unanswered *connector.Unanswered
		if !errors.As(err, &unanswered) || !slices.Equal(unanswered.Keys, []int32{0}) || !slices.Equal(of, []int32{2}) {
			t.Errorf("%s: found the keys %v: %v", g, of, err)
		}
		databasetest.Same(t, databasetest.Lines(found), []string{`{"x":"a:b","y":"c","v":3}`})
		keys.Release()
		if err := l.Close(); err != nil {
			t.Error(err)
		}

		put(0, `-{"x":"a:b","y":"c"}`, `{"x":"a","y":"b:c"}`)
		databasetest.Same(t, s.Ask(t, "HGETALL", "h:a:b:c"), []string{"x", "a", "y", "b:c"})
		put(1, `{"x":"empty","y":""}`, `{"x":"empty","y":null}`)
	}
}

func TestBothZerosAreOneKey(t *testing.T) {
	s := redistest.Shared(t)
	s.Ask(t, "FLUSHALL")
	columns := schema.MustParse("n:float64,x:utf8,y:utf8")
	sink := sinkOf(t, SinkConfig{Schema: columns, Prefix: "h:", Key: []string{"n", "x", "y"}, Guarantee: connector.ExactlyOnce}, nil)
	if refused := databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"n":-0.0,"x":"a:b","y":"c"}`, `{"n":0,"x":"a","y":"b:c"}`)); len(refused) != 1 {
		t.Errorf("refused %q, want the second row, whose hash has the same name", refused)
	}
	databasetest.Same(t, s.Ask(t, "HGETALL", "h:0:a:b:c"), []string{"n", "0", "x", "a:b", "y", "c"})
	databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `-{"n":0,"x":"a:b","y":"c"}`))
	databasetest.Same(t, s.Ask(t, "KEYS", "h:*"), nil)
}

// The worker is killed after Redis has executed the transaction, and before the dead letters are stored.
func TestRejectedRowsAreReportedAgainAfterACrash(t *testing.T) {
	s := redistest.Shared(t)
	cfg := SinkConfig{Schema: schema.MustParse("k:utf8?,v:int64?"), Prefix: "crash:", Key: []string{"k"}}
	for _, rejected := range []string{`{"k":null,"v":2}`, `{"k":null}`} { // by the script, and for having no fields
		s.Ask(t, "FLUSHALL")
		w, err := sinkOf(t, cfg, nil).Open(t.Context(), connector.WriterID{Pipeline: "p"})
		if err != nil {
			t.Fatal(err)
		}
		b := databasetest.Made(t, cfg.Schema, `{"k":"","v":1}`, rejected, `{"k":"a","v":3}`)
		written := w.Write(b)
		b.Release()
		txn, err := w.Prepare(t.Context(), 1)
		if err := errors.Join(written, err, w.Close()); err != nil {
			t.Fatal(err)
		}
		for restart := range 2 {
			refused, ok := errors.AsType[*connector.Refused](sinkOf(t, cfg, nil).Publish(t.Context(), txn))
			if !ok || len(refused.Rows) != 1 || !refused.Rows[0].Of.Columns[0].Null(refused.Rows[0].Row) {
				t.Fatalf("%s after %d restarts: got %v, want the row with a NULL key", rejected, restart, refused)
			}
		}
		stored := txn
		stored.Doubt = connector.AssumePublished
		if err := errors.Join(sinkOf(t, cfg, nil).Publish(t.Context(), stored), sinkOf(t, cfg, nil).Publish(t.Context(), txn)); err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, slices.Concat(s.Ask(t, "HGET", "crash:", "v"), s.Ask(t, "HGET", "crash:a", "v")), []string{"1", "3"})
	}
}

// A user can resume with this decision although the transaction was never published.
func TestAssumePublishedStillAppliesAMissingTransaction(t *testing.T) {
	sink := sinkOf(t, SinkConfig{Stream: "assumed"}, nil)
	w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: t.Name()})
	if err != nil {
		t.Fatal(err)
	}
	b := databasetest.Rows(0, 3)
	defer b.Release()
	written := w.Write(b)
	txn, err := w.Prepare(t.Context(), 1)
	txn.Doubt = connector.AssumePublished
	if err := errors.Join(written, err, sink.Publish(t.Context(), txn), w.Close()); err != nil {
		t.Fatal(err)
	}
	databasetest.Same(t, redistest.Shared(t).Ask(t, "XLEN", "assumed"), []string{"3"})
}

func TestATransactionThatRedisRejectsIsPublishedLater(t *testing.T) {
	s := redistest.Shared(t)
	for stream, obstruct := range map[string][]string{"taken": {"SET", "taken", "x"}, "exhausted": {"XADD", "exhausted", "18446744073709551615-18446744073709551615", "n", "0"}} {
		sink := sinkOf(t, SinkConfig{Stream: stream}, nil)
		w, err := sink.Open(t.Context(), connector.WriterID{Pipeline: stream})
		if err != nil {
			t.Fatal(err)
		}
		txn := databasetest.PrepareChanges(t, w, 1, "1:a 2:b")
		s.Ask(t, obstruct...)
		if err := sink.Publish(t.Context(), txn); err == nil {
			t.Fatalf("%s: the transaction was published", stream)
		}
		s.Ask(t, "DEL", stream)
		if err := errors.Join(sink.Publish(t.Context(), txn), w.Close()); err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, s.Ask(t, "XLEN", stream), []string{"2"})
	}
}

// Package mirrorsinktest tests a mirror sink against a real server.
package mirrorsinktest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Database describes the server under test.
type Database struct {
	Server  databasetest.Server
	Address database.Server
	Dialect string
	NewSink func(mirrorsink.Config) (connector.Sink, error)
}

// Harness feeds events to a sink with a schema of its own. In SQL, @ stands for that schema.
type Harness struct {
	Config mirrorsink.Config // takes effect in Restart
	Sink   connector.Sink

	t          testing.TB
	db         Database
	writer     connector.Writer
	pipeline   string
	checkpoint uint64
	marks      []connector.Mark
}

var schemas atomic.Int64

// New opens a sink.
func New(t testing.TB, db Database) *Harness {
	name := fmt.Sprint("mirror_sink_", schemas.Add(1))
	h := &Harness{t: t, db: db, pipeline: "p", Config: mirrorsink.Config{Server: db.Address, Schema: name, Marks: database.Name(name + ".marks"), OnDrop: mirror.KeepDropped}}
	h.Restart()
	t.Cleanup(func() { _ = h.Sink.Close() })
	return h
}

func (h *Harness) must(err error) {
	if h.t.Helper(); err != nil {
		h.t.Fatal(err)
	}
}

// Restart replaces the sink.
func (h *Harness) Restart() {
	if h.Sink != nil {
		h.must(h.Sink.Close())
	}
	var err error
	h.Sink, err = h.db.NewSink(h.Config)
	h.must(err)
	h.writer, err = h.Sink.Open(h.t.Context(), connector.WriterID{Pipeline: h.pipeline, Sink: "s"})
	h.must(err)
}

// Exec runs statements that are separated by semicolons at the ends of lines.
func (h *Harness) Exec(sql string) {
	h.t.Helper()
	for statement := range strings.SplitSeq(strings.ReplaceAll(sql, "@", h.Config.Schema), ";\n") {
		h.db.Server.Exec(h.t, statement)
	}
}

// Rows returns the sorted result of a query.
func (h *Harness) Rows(query string) []string {
	h.t.Helper()
	return databasetest.Sorted(h.db.Server.Rows(h.t, strings.ReplaceAll(query, "@", h.Config.Schema)))
}

// Expect compares the result of a query with rows in any order.
func (h *Harness) Expect(query string, want ...string) {
	h.t.Helper()
	if got, want := h.Rows(query), databasetest.Sorted(want); !slices.Equal(got, want) {
		h.t.Fatalf("%s:\ngot  %.600s\nwant %.600s\nstale: %v", query, fmt.Sprintf("%q", got), fmt.Sprintf("%q", want), h.stale())
	}
}

func (h *Harness) stale() map[string]string {
	return connector.SinkHooksOf(h.Sink).StaleTables()
}

// ExpectStale compares the stale tables with sorted names.
func (h *Harness) ExpectStale(want ...string) {
	if h.t.Helper(); !slices.Equal(slices.Sorted(maps.Keys(h.stale())), want) {
		h.t.Fatalf("the stale tables are %v, want %v", h.stale(), want)
	}
}

// Table returns a definition. The key is separated by spaces, and each column is "ID name type native".
func (h *Harness) Table(name, key string, columns ...string) *mirror.Table {
	t := &mirror.Table{Name: name, Dialect: h.db.Dialect, Key: strings.Fields(key)}
	for _, c := range columns {
		parts := strings.SplitN(c, " ", 4)
		id, err := strconv.Atoi(parts[0])
		h.must(err)
		t.Columns = append(t.Columns, mirror.Column{ID: id, Name: parts[1], Type: parts[2] + "?", Native: parts[3]})
	}
	return t
}

// Send writes an event. A row is a JSON object, preceded by a minus sign for a delete.
func (h *Harness) Send(action mirror.Action, t *mirror.Table, rows ...string) {
	h.t.Helper()
	event := mirror.Event{Action: action, Table: t}
	if len(rows) > 0 {
		columns, err := t.Schema()
		h.must(err)
		event.Rows = databasetest.Made(h.t, columns, rows...)
		defer event.Rows.Release()
		copy(event.Rows.Kinds, bytes.ReplaceAll(event.Rows.Kinds, []byte{batch.UpdateAfter}, []byte{batch.Insert}))
	}
	h.Write(event)
}

// Write writes an event.
func (h *Harness) Write(event mirror.Event) {
	encoder := mirror.NewEncoder()
	h.must(encoder.Append(event, 0))
	b := encoder.Finish("", 0)
	defer b.Release()
	h.must(h.writer.Write(b))
}

// Snapshot writes a complete snapshot.
func (h *Harness) Snapshot(t *mirror.Table, rows ...string) {
	if h.Send(mirror.Mark, t); len(t.Key) == 0 {
		h.Send(mirror.Truncate, t)
	}
	h.Send(mirror.Change, t, rows...)
	h.Send(mirror.Sweep, t)
}

func (h *Harness) prepare() connector.Transaction {
	h.checkpoint++
	t, err := h.writer.Prepare(h.t.Context(), h.checkpoint)
	if h.must(err); len(t.Marks) > 0 {
		t.Previous, h.marks = h.marks, t.Marks
	}
	return t
}

// Commit publishes a checkpoint as the sink operator does, and expects a part of the reason of each rejected row.
func (h *Harness) Commit(rejected ...string) {
	h.t.Helper()
	t := h.prepare()
	var reasons []string
	err := h.Sink.Publish(h.t.Context(), t)
	for refused := new(connector.Refused); errors.As(err, &refused); {
		for _, r := range refused.Rows {
			reasons = append(reasons, r.Why.Error())
		}
		again := t
		again.Doubt = connector.AssumePublished
		if err = h.Sink.Publish(h.t.Context(), again); err != nil {
			err = h.Sink.Publish(h.t.Context(), t)
		}
	}
	if h.must(err); !slices.EqualFunc(reasons, rejected, strings.Contains) {
		h.t.Fatalf("rejected %q, want %q", reasons, rejected)
	}
}

type storedChunks [][]byte

func (c storedChunks) Load(context.Context) ([][]byte, error) { return c, nil }

func (h *Harness) publishSpilled(all []connector.Transaction) error {
	member := connector.GroupMember{Sink: h.Sink, Reject: func(r *connector.Refused) error { return r }}
	for _, t := range all {
		if len(t.Chunks) > 0 {
			t.Spilled, t.Chunks = storedChunks(t.Chunks), nil
		}
		member.Transactions = append(member.Transactions, t)
	}
	return connector.SinkHooksOf(h.Sink).PublishGroup(h.t.Context(), []connector.GroupMember{member})
}

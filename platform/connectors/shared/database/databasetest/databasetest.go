// Package databasetest provides shared helpers for testing database connectors. It does not depend on any specific
// database.
package databasetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// Deadline is the timeout of every wait, generous enough for a slow machine.
const Deadline = 5 * time.Minute

// Schema is the schema of the batches that Rows returns.
var Schema = schema.MustParse("n:int64,s:utf8?")

// Rows returns a batch of numbered rows.
func Rows(from, n int) *batch.Batch {
	b := batch.NewBuilder(Schema)
	for i := from; i < from+n; i++ {
		b.Column(0).AppendInt64(int64(i))
		b.Column(1).AppendString(fmt.Sprint("text ", i%17))
		b.EndRow(0)
	}
	return b.Finish("in", 0)
}

// Made returns a batch from JSON lines. A line that starts with - is a retraction.
func Made(t testing.TB, columns *schema.Schema, lines ...string) *batch.Batch {
	t.Helper()
	d, err := json.NewDecoder(columns, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(columns)
	for _, line := range lines {
		value, gone := strings.CutPrefix(line, "-")
		if err := d.Decode(b, &format.Record{Value: []byte(value)}); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		kind := batch.UpdateAfter
		if gone {
			kind = batch.Delete
		}
		b.EndChange(0, kind)
	}
	return b.Finish("", 0)
}

// Put writes and publishes rows, and returns the rejected rows with their reasons. It uses the same writer ID for every
// checkpoint.
func Put(t testing.TB, s connector.Sink, checkpoint uint64, batches ...*batch.Batch) (refused []string) {
	t.Helper()
	note := func(err error) {
		t.Helper()
		var r *connector.Refused
		if errors.As(err, &r) {
			for _, row := range r.Rows {
				refused = append(refused, string(json.NewEncoder(row.Of.Schema).Append(nil, row.Of.Columns, row.Row))+" "+row.Why.Error())
			}
		} else if err != nil {
			t.Fatal(err)
		}
	}
	w, err := s.Open(t.Context(), connector.WriterID{Pipeline: t.Name(), Sink: fmt.Sprintf("%p", s)})
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range batches {
		note(w.Write(b))
		b.Release()
	}
	txn, err := w.Prepare(t.Context(), checkpoint)
	note(err)
	err = s.Publish(t.Context(), txn)
	if note(err); err != nil {
		txn.Doubt = connector.AssumePublished
		note(s.Publish(t.Context(), txn))
	}
	if err := w.Close(); err != nil {
		t.Error(err)
	}
	return refused
}

// Follower reads a source and formats each row as text, with its change kind.
type Follower struct {
	connector.Reader
	Ctx     context.Context
	Last    connector.Fetch
	Skipped *connector.DataLost // the latest that any fetch reported
	Warning string              // the newest that any fetch reported

	t *testing.T
}

// Follow reads the first split of a source, starting after a position.
func Follow(t *testing.T, s connector.Source, after connector.Position) *Follower {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Deadline)
	t.Cleanup(cancel)
	splits, err := s.Splits(ctx)
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Open(ctx, splits[0], after)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return &Follower{t: t, Reader: r, Ctx: ctx}
}

// signs has a character for each row kind. The last three are truncate, mark and sweep.
const signs = "+~~-TMS"

// Changes returns the changes of the next fetch.
func (f *Follower) Changes() (changes []string) {
	f.t.Helper()
	var err error
	if f.Last, err = f.Next(f.Ctx); err != nil {
		f.t.Fatal(err)
	}
	if f.Last.Skipped != nil {
		f.Skipped = f.Last.Skipped
	}
	if f.Last.Warning != "" {
		f.Warning = f.Last.Warning
	}
	changes, f.Last.Batch = Changes(f.Last.Batch), nil
	return changes
}

// Changes returns the rows of a batch as JSON, each after the sign of its kind. It releases the batch, which can be nil.
func Changes(b *batch.Batch) (changes []string) {
	if b == nil {
		return nil
	}
	defer b.Release()
	e := json.NewEncoder(b.Schema)
	for i := range b.Len() {
		row := b.Row(i)
		changes = append(changes, string(e.Append([]byte(signs[b.Kind(row):][:1]), b.Columns, row)))
	}
	return changes
}

// Take waits for the given number of changes.
func (f *Follower) Take(n int) (changes []string) {
	f.t.Helper()
	for len(changes) < n {
		changes = append(changes, f.Changes()...)
	}
	return changes
}

// Same compares lists of strings.
func Same(t testing.TB, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Lines returns the rows of a batch as JSON. It releases the batch, which can be nil.
func Lines(b *batch.Batch) (lines []string) {
	if b == nil {
		return nil
	}
	defer b.Release()
	e := json.NewEncoder(b.Schema)
	for i := range b.Len() {
		lines = append(lines, string(e.Append(nil, b.Columns, b.Row(i))))
	}
	return lines
}

// Sorted returns the strings in sorted order.
func Sorted(texts []string) []string { return slices.Sorted(slices.Values(texts)) }

// Mirror checks that the upserts of a CDC source converge to the table's contents, while the table is modified and the
// reader is interrupted and restored at arbitrary points. The table has the key column n and the column s. The change
// function makes a random modification, put writes a row, and rows returns the table's rows.
func Mirror(t *testing.T, source connector.Source, change func(*rand.Rand), put func(n int, s string), rows func() []string) {
	t.Helper()
	seed := testseed.Next(t)
	random := rand.New(rand.NewPCG(seed, 0))
	type state struct {
		after connector.Position
		rows  map[string]string
	}
	f := Follow(t, source, nil)
	now := state{f.Position(), map[string]string{}}
	kept := state{now.after, maps.Clone(now.rows)}
	apply := func(changes []string) {
		for _, c := range changes {
			n, _, _ := strings.Cut(c[1:], ",")
			if delete(now.rows, n); c[0] != '-' {
				now.rows[n] = c[1:]
			}
		}
	}
	for i := range 40 {
		change(random)
		put(1000, fmt.Sprint(i)) // something always changes, so that there is something to wait for
		apply(f.Changes())
		switch random.IntN(4) {
		case 0: // a checkpoint
			kept = state{f.Position(), maps.Clone(now.rows)}
			if s, ok := source.(connector.CommitListener); ok {
				if err := s.Inform(t.Context(), map[string]connector.Position{"changes": kept.after}); err != nil {
					t.Fatal(err)
				}
			}
		case 1: // a failure
			_ = f.Close()
			now = state{kept.after, maps.Clone(kept.rows)}
			f = Follow(t, source, kept.after)
		}
	}
	put(0, "the end")
	for now.rows[`{"n":0`] == "" {
		apply(f.Changes())
	}
	var want []string
	for _, row := range rows() {
		n, text, _ := strings.Cut(row, " ")
		want = append(want, fmt.Sprintf(`{"n":%s,"s":"%s"}`, n, text))
	}
	got := slices.Sorted(maps.Values(now.rows))
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("%d rows, the table has %d", len(got), len(want))
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				t.Fatalf("got %.80s, want %.80s", got[i], want[i])
			}
		}
	}
}

package usage

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/topics/embednats"
)

func log(t *testing.T) *nats.Conn {
	t.Helper()
	s, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Name: "n"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	nc, err := s.Connect("test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

func pageOf(t *testing.T, calls uint64) []byte {
	t.Helper()
	text, err := json.Marshal(stored{Worker: "w", Rows: []Row{{"default", "p", Totals{Calls: calls}}}})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestAPageReplacesOnlyOlderVersions(t *testing.T) {
	nc := log(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	calls := func(hour int64) (sum uint64) {
		t.Helper()
		if err := Read(ctx, nc, hour, func(r *Row) { sum += r.Calls }); err != nil {
			t.Fatal(err)
		}
		return sum
	}
	put := func(b *Log, hour int64, calls uint64) {
		t.Helper()
		if err := b.Put(ctx, hour, 0, pageOf(t, calls)); err != nil {
			t.Fatal(err)
		}
	}
	if n := calls(7); n != 0 {
		t.Errorf("%d calls before there is a stream", n)
	}
	one, other := OpenLog(nc), OpenLog(nc)
	put(one, 7, 5)
	put(one, 7, 8)
	put(other, 7, 100)
	put(one, 8, 1000)
	if n := calls(7); n != 108 {
		t.Errorf("%d calls in the hour, want the last word of each process: 108", n)
	}
	// A delayed write of the earlier page expects that there is no previous message.
	late := &Log{nc: nc, name: one.name, last: map[string]uint64{}}
	m := nats.NewMsg(late.subject(7, 0))
	m.Data = pageOf(t, 5)
	m.Header.Set("Nats-Expected-Last-Subject-Sequence", "0")
	if _, err := nc.RequestMsgWithContext(ctx, m); err != nil {
		t.Fatal(err)
	}
	if n := calls(7); n != 108 {
		t.Errorf("%d calls after a late message, want 108", n)
	}
	// A writer that does not know the sequence of a page looks it up.
	put(late, 7, 9)
	if n := calls(7); n != 109 {
		t.Errorf("%d calls after a connection was lost, want 109", n)
	}
	if from, err := Oldest(ctx, nc, time.Now()); err != nil || time.Since(from) > 2*time.Hour {
		t.Errorf("kept since %s, %v", from, err)
	}
}

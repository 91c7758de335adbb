package redis

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// Each case starts with the entries 1-0 to 3-0, reads them, changes the stream, and reads again.
func TestLossIsDetectedWhileReading(t *testing.T) {
	s := redistest.Shared(t)
	add := func(ids ...int) (commands []string) {
		for _, id := range ids {
			commands = append(commands, fmt.Sprintf("XADD lossy %d-0 n %d", id, id))
		}
		return commands
	}
	run := func(commands []string) {
		for _, command := range commands {
			s.Ask(t, strings.Fields(command)...)
		}
	}
	for _, c := range []struct {
		name, start string
		unread      int // of the first three entries
		changes     []string
		loss        string
		next        int
	}{
		{"burst", earliest, 0, append(add(4, 5, 6), "XTRIM lossy MAXLEN 1"), "2 entries after 3-0 were trimmed", 6},
		{"trimmed by ID", latest, 3, append(add(4, 5), "XTRIM lossy MINID 5"), "1 entries after 3-0", 5},
		{"started at an ID", "1-0", 1, append(add(4, 5), "XTRIM lossy MAXLEN 1"), "1 entries after 3-0", 5},
		{"deleted earlier", earliest, 0, append(add(4, 5), "XDEL lossy 2-0", "XTRIM lossy MAXLEN 1"), "1 entries after 3-0", 5},
		{"recreated with later IDs", earliest, 0, append([]string{"DEL lossy"}, add(7, 8, 9, 10)...), "recreated", 7},
		{"only read entries trimmed", earliest, 0, append(add(4), "XTRIM lossy MAXLEN 1"), "", 4},
		{"unread entry deleted on purpose", earliest, 0, append(add(4, 5), "XDEL lossy 4-0", "XTRIM lossy MAXLEN 1"), "", 5},
	} {
		run(append([]string{"DEL lossy"}, add(1, 2, 3)...))
		var readers []*databasetest.Follower
		for _, policy := range []connector.LostPolicy{connector.FailOnLoss, connector.SkipLoss} {
			f := databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "lossy", Start: c.start, OnDataLost: policy}), nil)
			f.Take(3 - c.unread)
			readers = append(readers, f)
		}
		run(c.changes)
		fetch, err := readers[0].Next(readers[0].Ctx)
		databasetest.Lines(fetch.Batch)
		if lost := errors.As(err, new(*connector.DataLost)) && strings.Contains(err.Error(), c.loss); c.loss == "" && err != nil || c.loss != "" && !lost {
			t.Errorf("%s: got %v, want the loss %q", c.name, err, c.loss)
		}
		got := readers[1].Take(1)[0]
		if want := fmt.Sprintf(`+{"n":%d,"s":null}`, c.next); got != want || (readers[1].Skipped != nil) != (c.loss != "") {
			t.Errorf("%s: skipping gives %s and the loss %v, want %s and %q", c.name, got, readers[1].Skipped, want, c.loss)
		}
	}
}

func TestTrimBeforeTheFirstReadIsNoLoss(t *testing.T) {
	s := redistest.Shared(t)
	s.Ask(t, "XADD", "capped", "1-0", "n", "1")
	f := databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "capped"}), nil)
	s.Ask(t, "XADD", "capped", "MAXLEN", "1", "2-0", "n", "2")
	databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":null}`})
}

func TestReleasedPositionsResume(t *testing.T) {
	s := redistest.Shared(t)
	for n := range 3 {
		s.Ask(t, "XADD", "resumed", fmt.Sprint(n+1, "-0"), "n", fmt.Sprint(n+1))
	}
	for _, at := range []string{`{"entry":"2-0"}`, `{"entry":"2-0","added":2}`} {
		f := databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "resumed"}), connector.Position(at))
		databasetest.Same(t, f.Take(1), []string{`+{"n":3,"s":null}`})
		if got := string(f.Position()); got != `{"entry":"3-0","added":3}` {
			t.Errorf("after %s: %s", at, got)
		}
	}
}

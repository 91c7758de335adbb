package mqtt

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mqtt/mqtttest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func follow(t *testing.T, options string, after connector.Position) *databasetest.Follower {
	t.Helper()
	source, err := sourceOf(t, options)
	if err != nil {
		t.Fatal(err)
	}
	return databasetest.Follow(t, source, after)
}

// stop closes a reader and returns its position.
func stop(t *testing.T, f *databasetest.Follower) connector.Position {
	t.Helper()
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return f.Position()
}

func publish(t *testing.T, options string, from, n int) {
	t.Helper()
	s, err := messagetest.Sink(t, Kind.Sink, nil, with(t, options), -1)
	if err != nil {
		t.Fatal(err)
	}
	messagetest.Put(t, s, from, n)
}

func line(n int) string { return fmt.Sprintf(`+{"n":%d,"s":"text %d"}`, n, n%17) }

func TestBacklogLargerThanTheQueueIsRead(t *testing.T) {
	const backlog = 2 * maxQueuedMessages
	at := stop(t, follow(t, `"topic":"backlog"`, nil))
	publish(t, `"topic":"backlog"`, 0, backlog)
	f := follow(t, `"topic":"backlog"`, at)
	for i, got := range f.Take(backlog) {
		if got != line(i) {
			t.Fatalf("message %d is %s", i, got)
		}
	}
	if f.Skipped != nil {
		t.Errorf("unexpected loss: %v", f.Skipped)
	}
}

func TestChangedFilterDropsTheOldSubscription(t *testing.T) {
	for name, keepPosition := range map[string]bool{"with-position": true, "without-position": false} {
		t.Run(name, func(t *testing.T) {
			before, after := `"topic":"old/`+name+`"`, `"topic":"new/`+name+`"`
			at := stop(t, follow(t, before, nil))
			if !keepPosition {
				at = nil
			}
			publish(t, before, 1, 1)
			f := follow(t, after, at)
			publish(t, before, 2, 1)
			publish(t, after, 3, 1)
			databasetest.Same(t, f.Take(1), []string{line(3)})
		})
	}
}

func TestRetainedMessageIsNotRepeatedOnReconnect(t *testing.T) {
	publish(t, `"topic":"retained","retain":true`, 1, 1)
	source, err := sourceOf(t, `"topic":"retained"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, source, nil)
	databasetest.Same(t, f.Take(1), []string{line(1)})
	if err := source.Inform(t.Context(), map[string]connector.Position{"messages": f.Position()}); err != nil {
		t.Fatal(err)
	}
	// The broker reads its connections in turn, so it has processed the acknowledgment after several round trips.
	publish(t, `"topic":"unrelated"`, 0, 100)
	f = databasetest.Follow(t, source, stop(t, f))
	publish(t, `"topic":"retained"`, 2, 1)
	databasetest.Same(t, f.Take(1), []string{line(2)})
}

func TestLostSessionFailsTheJob(t *testing.T) {
	at := stop(t, follow(t, `"topic":"lost"`, nil))
	source, err := sourceOf(t, `"topic":"lost","client_id":"unknown"`)
	if err != nil {
		t.Fatal(err)
	}
	_, err = source.Open(t.Context(), connector.Split{ID: "messages"}, at)
	if !errors.As(err, new(*connector.DataLost)) || !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("got %v, want a permanent data loss", err)
	}
}

func TestErrorClasses(t *testing.T) {
	c := messagetest.ErrorCase(t, Kind.Sink, with(t, `"topic":"classes","route_by":"s"`), messagetest.Keyed(
		"+15550100", "a#", "line\nbreak", "nul\x00", "\uffff", strings.Repeat("x", 1<<16), // invalid in MQTT
		strings.Repeat("x", mqtttest.MaxPayload), // rejected by an acknowledgment
		strings.Repeat("a/", 250),                // too many levels for Mosquitto, which disconnects
	)...)
	f := follow(t, `"topic":"classes/#"`, nil)
	var seen []string
	c.Visible = func(t *testing.T) []string {
		t.Helper()
		publish(t, `"topic":"classes"`, -1, 1)
		for !slices.Contains(seen, line(-1)) {
			seen = append(seen, f.Changes()...)
		}
		seen = slices.DeleteFunc(seen, func(row string) bool { return row == line(-1) })
		return seen
	}
	connectortest.ErrorClasses(t, c)
}

// The cases include the examples in section 4.7.1 of the MQTT 5.0 specification.
func TestFilterMatching(t *testing.T) {
	for _, c := range []struct {
		filter, name string
		want         bool
	}{
		{"sport/tennis/player1/#", "sport/tennis/player1", true},
		{"sport/tennis/player1/#", "sport/tennis/player1/score/wimbledon", true},
		{"sport/#", "sport", true},
		{"sport/tennis/+", "sport/tennis/player1", true},
		{"sport/tennis/+", "sport/tennis/player1/ranking", false},
		{"sport/+", "sport", false},
		{"sport/+", "sport/", true},
		{"+/+", "/finance", true},
		{"+", "/finance", false},
		{"a", "b", false},
		{"$share/group/a/+", "a/b", true},
		{"$share/group/a/+", "b/b", false},
		{"$queue/a", "a", true},
	} {
		if got := matches(c.filter, c.name); got != c.want {
			t.Errorf("matches(%q, %q) = %t", c.filter, c.name, got)
		}
	}
}

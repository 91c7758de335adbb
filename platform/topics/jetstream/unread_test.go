package jetstream

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// stand reads all partitions to their ends and returns the positions.
func stand(t *testing.T, nc *nats.Conn, topic Topic, at map[string]connector.Position) map[string]connector.Position {
	t.Helper()
	src := sourceOf(t, nc, SourceConfig{Topic: topic, Schema: rowSchema, OnDataLost: connector.SkipLoss})
	splits, err := src.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]connector.Position{}
	for i, s := range splits {
		r := openSplit(t, src, i, at[s.ID])
		for {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			f, err := r.Next(ctx)
			cancel()
			if err != nil {
				t.Fatal(err)
			}
			if f.Batch != nil {
				f.Batch.Release()
			}
			if f.Drained {
				break
			}
		}
		out[s.ID] = r.Position()
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func TestUnreadIsDeterminedFromPositions(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 3})
	check := func(what string, at map[string]connector.Position, want bool, wantEnd uint64) {
		t.Helper()
		end, unread, err := Unread(t.Context(), nc, topic, at)
		if err != nil || unread != want || end != wantEnd {
			t.Errorf("%s: unread is %v, the end %d, %v; want %v, %d", what, unread, end, err, want, wantEnd)
		}
		if last, err := End(t.Context(), nc, topic); err != nil || last != wantEnd {
			t.Errorf("%s: the end is %d, %v; want %d", what, last, err, wantEnd)
		}
	}
	say := func(key string) {
		t.Helper()
		if _, err := natsJS(t, nc).Publish(t.Context(), topic.PublicSubject(key), []byte(`{}`)); err != nil {
			t.Fatal(err)
		}
	}
	empty := stand(t, nc, topic, nil)
	check("an empty topic", empty, false, 0)
	say("a")
	check("one record", empty, true, 1)
	first := stand(t, nc, topic, empty)
	// Two partitions were read to their ends before the third had its record.
	check("one record that was read", first, false, 1)
	for _, key := range []string{"b", "c", "d", "e", "f"} {
		say(key)
	}
	check("more", first, true, 6)
	all := stand(t, nc, topic, first)
	check("all of it was read", all, false, 6)
	half := map[string]connector.Position{"0": all["0"], "1": connector.Position(`{"incarnation":1,"sequence":6,"row":2}`)}
	check("the rest of a frame", half, true, 6)
	again := topic
	again.Incarnation = 2
	if err := Delete(t.Context(), nc, topic); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Unread(t.Context(), nc, topic, all); !errors.Is(err, ErrNoTopic) {
		t.Errorf("without a stream: %v", err)
	}
	create(t, nc, again)
	if _, unread, err := Unread(t.Context(), nc, topic, all); !unread || err != nil {
		t.Errorf("another stream of that name: unread is %v, %v", unread, err)
	}
	if _, err := End(t.Context(), nc, topic); !errors.Is(err, ErrUnfit) {
		t.Errorf("the end of another stream of that name: %v", err)
	}
}

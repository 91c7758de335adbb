package jetstream

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestTailResumesAfterEveryRecordAndReportsLoss(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 3})
	publishAll(t, publisherOf(t, nc, topic), Record{Key: []byte("a"), Value: []byte("1")}, Record{Key: []byte("b"), Value: []byte("2")}, Record{Key: []byte("a"), Value: []byte("3")})
	sink := sinkOf(t, nc, SinkConfig{Topic: topic, Key: "key"})
	w := writerOf(t, sink, 0)
	writeRows(t, w, makeRows(0, 4, 2))
	publish(t, sink, prepare(t, w, 1))
	read := func(from Offset) (values []string, offsets []Offset, err error) {
		err = Tail(within(t), nc, topic, TailOptions{From: from, Bound: connector.UntilEnd}, func(f Found, next Offset) error {
			values, offsets = append(values, string(f.Value)), append(offsets, next)
			return nil
		})
		return values, offsets, err
	}
	all, offsets, err := read(topic.Earliest())
	const want = `[1 2 3 {"key":"k0","n":0} {"key":"k0","n":2} {"key":"k1","n":1} {"key":"k1","n":3}]`
	if got := fmt.Sprint(slices.Sorted(slices.Values(all))); err != nil || got != want {
		t.Fatalf("got %s, %v; want %s", got, err, want)
	}
	for i, from := range offsets {
		if rest, _, err := read(from); err != nil || !slices.Equal(rest, all[i+1:]) {
			t.Errorf("from %+v: got %q, %v; want %q", from, rest, err, all[i+1:])
		}
	}
	end := offsets[len(offsets)-1]
	if got, err := topic.End(t.Context(), nc); err != nil || got != end {
		t.Errorf("the end is %+v, %v; want %+v", got, err, end)
	}

	js, err := natsjs.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := js.Stream(t.Context(), topic.Normalize().Stream)
	if err == nil {
		err = stream.Purge(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range []Offset{offsets[0], {Incarnation: end.Incarnation + 1, Sequence: end.Sequence}, {Incarnation: end.Incarnation, Sequence: end.Sequence + 1}} {
		if _, _, err := read(from); !errors.As(err, new(*connector.DataLost)) {
			t.Errorf("from %+v: got %v, want data loss", from, err)
		}
	}
	if rest, _, err := read(end); err != nil || len(rest) > 0 {
		t.Errorf("a reader that was at the end gets %q, %v", rest, err)
	}
}

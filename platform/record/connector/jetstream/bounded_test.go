package jetstream

import (
	"errors"
	"io"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/embednats/natstest"
)

// A consumer on a lagging replica reports nothing pending, although the leader has reported a later end. The test creates
// that state by storing the last records after the consumer has drained, and then extending the reader's end.
func TestABoundedReaderWaitsForALaggingReplica(t *testing.T) {
	for _, replicated := range []int{0, 3} {
		nc := natstest.Connect(t, natstest.Server(t, &server.Options{}))
		topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
		store := func(n int) {
			for range n {
				if _, err := nc.RequestWithContext(within(t), topic.PublicSubject("k"), []byte("1")); err != nil {
					t.Fatal(err)
				}
			}
		}
		store(replicated)
		source := sourceOf(t, nc, SourceConfig{Topic: topic, Bound: connector.UntilEnd})
		r, err := openReader(t.Context(), source, 0, nil, Start{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		rows := 0
		for err == nil {
			var f connector.Fetch
			if f, err = r.Next(within(t)); f.Batch != nil {
				rows += f.Batch.Len()
				f.Batch.Release()
			}
			if f.Drained && r.last < 5 {
				store(6 - replicated)
				r.last = 5
			}
		}
		if rows != 5 || !errors.Is(err, io.EOF) {
			t.Errorf("with %d replicated records, read %d of 5: %v", replicated, rows, err)
		}
	}
}

package jetstream

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

// A consumer on a lagging replica reports nothing pending, although the leader has reported a later end. The test creates
// that state by storing the last records after the consumer has drained, and then extending the reader's end.
func TestABoundedReaderWaitsForALaggingReplica(t *testing.T) {
	for _, c := range []struct{ replicated, early int }{{0, 0}, {3, 0}, {0, 1}, {0, 20}} {
		replicated, start := c.replicated, Start{}
		nc := natstest.Connect(t, natstest.Server(t, &server.Options{}))
		topic := create(t, nc, Topic{Name: "t", Partitions: 1, Layout: Records})
		store := func(n int) {
			for range n {
				if _, err := nc.RequestWithContext(within(t), topic.PublicSubject("k"), []byte("1")); err != nil {
					t.Fatal(err)
				}
			}
		}
		if store(replicated + c.early); c.early > 0 {
			start = Start{Kind: AtTime, Time: time.Now()}
		}
		source := sourceOf(t, nc, SourceConfig{Topic: topic, Bound: connector.UntilEnd})
		r, err := openReader(t.Context(), source, 0, nil, start)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		rows, end := 0, uint64(5+c.early)
		if c.early > 0 { // the replica has not even reached the start time
			before, errBefore := r.storedFrom(t.Context(), 1)
			store(6)
			r.last = end
			if after, errAfter := r.storedFrom(t.Context(), 1); before || !after || errors.Join(errBefore, errAfter) != nil {
				t.Errorf("%+v: unread messages before and after they are stored: %t (%v), %t (%v)", c, before, errBefore, after, errAfter)
			}
		}
		for err == nil {
			var f connector.Fetch
			if f, err = r.Next(within(t)); f.Batch != nil {
				rows += f.Batch.Len()
				f.Batch.Release()
			}
			if f.Drained && r.last < end {
				store(6 - replicated)
				r.last = end
			}
		}
		if rows != 5 || !errors.Is(err, io.EOF) {
			t.Errorf("with %d replicated records, read %d of 5: %v", replicated, rows, err)
		}
	}
}

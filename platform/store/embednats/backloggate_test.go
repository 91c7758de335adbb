package embednats

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

func TestTheGateReservesWhatAConsumerCanSend(t *testing.T) {
	t.Parallel()
	const size = 100_000 // of a stored record
	r := &guardRig{T: t, dir: t.TempDir()}
	r.start()
	defer r.server.Close()
	stream, err := r.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"})
	for i := 0; err == nil && i < 40; i++ {
		_, err = r.js.Publish(t.Context(), "S", make([]byte, size-31))
	}
	r.must(err)
	_, err = stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "d", DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: 26})
	r.must(err)
	gate := r.server.port.backlogs
	for _, c := range []struct {
		demands        func([]byte) (demand, bool)
		consumer, body string
		want           int64
	}{
		{pullDemand, "d", "", size},
		{pullDemand, "d", "3", 3 * size},
		{pullDemand, "d", `{"batch":500}`, 15 * size},
		{pullDemand, "d", `{"batch":500,"max_bytes":250000}`, 250_000},
		{batchDemand, "", `{"seq":1,"batch":9}`, 9 * size},
		{pushDemand, "", `{"config":{"deliver_subject":"x","ack_policy":"none"}}`, 40 * size},
		{pushDemand, "", `{"config":{"deliver_subject":"x","ack_policy":"explicit","max_ack_pending":7}}`, 7 * size},
	} {
		if d, ok := c.demands([]byte(c.body)); !ok || gate.estimate(consumerID{"S", c.consumer}, d) != c.want {
			t.Errorf("%q reserves %d bytes, want %d", c.body, gate.estimate(consumerID{"S", c.consumer}, d), c.want)
		}
	}

	r.must(gate.bytes.Acquire(t.Context(), gate.capacity))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := gate.admit(ctx, &relay{port: r.server.port}, "", consumerID{"S", "d"}, demand{messages: 3}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a full gate has returned %v", err)
	}
}

package embednats

import (
	"context"
	"errors"
	"fmt"
	"testing"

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
	_, err = stream.CreatePushConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "p", DeliverSubject: "pushed", MaxAckPending: 7})
	r.must(err)
	r.server.copies.copyAll()

	// The relay has ended, so a request fails exactly if it has to wait.
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	gate := r.server.port.backlogs
	publish := func(subject, body string) string {
		return fmt.Sprintf("PUB $JS.API.%s reply %d\r\n%s\r\n", subject, len(body), body)
	}
	for input, waits := range map[string]bool{
		publish("CONSUMER.MSG.NEXT.S.d", ""):                                                        true,
		publish("CONSUMER.MSG.NEXT.S.d", `{"batch":500,"max_bytes":900}`):                           false,
		publish("CONSUMER.MSG.NEXT.missing.d", "500"):                                               false,
		publish("CONSUMER.CREATE.S.c", `{"config":{"deliver_subject":"x"}}`):                        true,
		publish("CONSUMER.CREATE.S.c", `{"config":{"deliver_subject":"x","deliver_policy":"new"}}`): false,
		"SUB pushed 1\r\n": true,
		"SUB other 1\r\n":  false,
	} {
		w := inputWatch{relay: &relay{port: r.server.port}, client: &clientInput{}}
		r.must((&scanner{selects: w.line, started: w.message, response: w.payload}).scan([]byte(input)))
		if err := runHolds(ended, w.take()); errors.Is(err, context.Canceled) != waits {
			t.Errorf("%q has returned %v", input, err)
		}
	}
	for _, c := range []struct {
		consumer string
		demand   demand
		want     int64
	}{
		{"d", demand{messages: 3}, 3 * size},
		{"d", demand{messages: 500}, 15 * size},
		{"d", demand{500, 250_000}, 250_000},
		{"", demand{}, 40 * size},
	} {
		if got := gate.estimate(consumerID{"S", c.consumer}, c.demand); got != c.want {
			t.Errorf("%+v reserves %d bytes", c, got)
		}
	}
}

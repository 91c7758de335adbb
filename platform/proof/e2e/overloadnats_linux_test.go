package e2e

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
)

// crowdNATS runs clients of the NATS port that each request a large backlog, and never read it.
func (o *overloaded) crowdNATS(t *testing.T) {
	if *stalledClients == 0 {
		testseed.SkipUnlessFull(t)
	}
	const messages, messageBytes = 100, 500_000
	token := firstToken(t, o.setup)
	nc, err := DialNATS(o.setup.NATSURL(), nats.Token(token))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, _ := jetstream.New(nc, jetstream.WithDefaultTimeout(patience))
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "LARGE", Subjects: []string{"large"}, MaxConsumers: 10_000})
	for i := 0; err == nil && i < messages; i++ {
		_, err = js.Publish(t.Context(), "large", make([]byte, messageBytes))
	}
	if err != nil {
		t.Fatal(err)
	}
	publish := func(subject, reply, body string) string {
		return fmt.Sprintf("PUB $JS.API.CONSUMER.%s %s %d\r\n%s\r\n", subject, reply, len(body), body)
	}
	var serial atomic.Int64
	requests := map[string]func(ctx context.Context, name string) string{
		"pull": func(ctx context.Context, name string) string {
			js.CreateConsumer(ctx, "LARGE", jetstream.ConsumerConfig{Name: name, MemoryStorage: true, InactiveThreshold: patience})
			return publish("MSG.NEXT.LARGE."+name, name, fmt.Sprint(messages))
		},
		"subscribe": func(ctx context.Context, name string) string {
			js.CreatePushConsumer(ctx, "LARGE", jetstream.ConsumerConfig{Name: name, DeliverSubject: name + "-late", MemoryStorage: true, InactiveThreshold: patience})
			return fmt.Sprintf("SUB %s-late 2\r\n", name)
		},
		"push": func(_ context.Context, name string) string {
			return publish("CREATE.LARGE."+name, "reply", fmt.Sprintf(`{"stream_name":"LARGE","config":{"deliver_subject":%q,"ack_policy":"none","mem_storage":true}}`, name))
		},
	}
	for _, kind := range []string{"push", "pull", "subscribe"} { // the first crowd leaves requests of disconnected clients behind
		t.Run(kind, func(t *testing.T) {
			o.hold(t, 2*time.Second, func(ctx context.Context) {
				conn, err := net.Dial("tcp", o.setup.NATSListen)
				if err != nil {
					return
				}
				defer conn.Close()
				name := fmt.Sprint("c", serial.Add(1))
				fmt.Fprintf(conn, "CONNECT {\"auth_token\":%q}\r\nSUB %s 1\r\n%s", token, name, requests[kind](ctx, name))
				<-ctx.Done()
			})
		})
	}
}

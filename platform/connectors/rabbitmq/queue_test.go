package rabbitmq

import (
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/rabbitmq/rabbitmqtest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestABacklogStaysWithinTheBudget(t *testing.T) {
	const messages, size = 1200, rabbitmqtest.MaxMessageSize - 1000
	s := rabbitmqtest.Shared(t)
	s.Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare("backlog", true, false, false, false, nil)
		for i := 0; i < messages && err == nil; i++ {
			err = c.PublishWithContext(t.Context(), "", "backlog", false, false, amqp091.Publishing{Body: append(make([]byte, size), byte(i))})
		}
		return err
	})
	spec := Kind.Connector().Source.Spec
	v, err := spec.Read([]byte(`{"password":"guest","url":"` + s.URL() + `","queue":"backlog"}`))
	if err != nil {
		t.Fatal(err)
	}
	account := memory.NewRoot(16 << 20)
	_, connect, err := openSource(spec, connector.Env{Log: slog.New(slog.DiscardHandler), Dial: new(net.Dialer).DialContext, Memory: account}, v)
	if err != nil {
		t.Fatal(err)
	}
	in, err := connect(t.Context(), messaging.StartPosition{})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	fitting := &in.(*inbox).fitting
	for fitting.Load() == 0 {
		time.Sleep(time.Millisecond)
	}
	if fitting.Load() > messages/2 || account.Used() == 0 {
		t.Errorf("the connection paused at %d messages, with %d bytes reserved", fitting.Load(), account.Used())
	}
	for i := range messages {
		if m, err := in.Receive(t.Context()); err != nil || m.Value[size] != byte(i) {
			t.Fatalf("message %d: %v", i, err)
		}
	}
	if err := in.Ack(messages); err != nil || account.Used() != 0 {
		t.Errorf("%d bytes remain reserved: %v", account.Used(), err)
	}
}

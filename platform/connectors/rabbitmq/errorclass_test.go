package rabbitmq

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/connectors/rabbitmq/rabbitmqtest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func declare(t *testing.T, queue string) {
	t.Helper()
	rabbitmqtest.Shared(t).Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare(queue, true, false, false, false, nil)
		return err
	})
}

// drain returns a function that lists all messages that a queue has received so far.
func drain(queue string) func(t *testing.T) []string {
	var all []string
	return func(t *testing.T) []string {
		t.Helper()
		rabbitmqtest.Shared(t).Do(t, func(c *amqp091.Channel) error {
			for {
				m, ok, err := c.Get(queue, true)
				if !ok || err != nil {
					return err
				}
				all = append(all, string(m.Body))
			}
		})
		return all
	}
}

func TestErrorClassesOfAnExchange(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	declare(t, "bound")
	s.Do(t, func(c *amqp091.Channel) error {
		return errors.Join(c.ExchangeDeclare("classes", "direct", true, false, false, false, nil), c.QueueBind("bound", "good", "classes", false, nil))
	})
	// Truncated to a length of one byte, the first key would be "good".
	c := messagetest.ErrorCase(t, Kind.Sink, `"password":"guest","url":"`+s.URL()+`","exchange":"classes","route_by":"s","mandatory":true`,
		messagetest.Keyed("good"+strings.Repeat("x", 256), "unbound")...)
	c.Visible = drain("bound")
	connectortest.ErrorClasses(t, c)
}

func TestErrorClassesOfAQueue(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	declare(t, "classes")
	c := messagetest.ErrorCase(t, Kind.Sink, "", messagetest.Keyed(strings.Repeat("x", rabbitmqtest.MaxMessageSize))...)
	c.Open = func(t *testing.T, dial connectortest.Dial) connector.Sink {
		t.Helper()
		sink, err := messagetest.Sink(t, Kind.Sink, dial, `"password":"guest","url":"`+s.URL()+`","queue":"classes"`, -1)
		if err != nil {
			t.Fatal(err)
		}
		return sink
	}
	c.Visible = drain("classes")
	c.Outages = map[string]connectortest.Outage{"deleted queue": func(t *testing.T) func() {
		t.Helper()
		s.Do(t, func(c *amqp091.Channel) error {
			_, err := c.QueueDelete("classes", false, false, false)
			return err
		})
		return func() { declare(t, "classes") }
	}}
	connectortest.ErrorClasses(t, c)
}

func TestReplyCodesAreClassifiedByTheirReason(t *testing.T) {
	for _, c := range []struct {
		code   int
		reason string
		want   connector.ErrorClass
	}{
		{404, "NOT_FOUND - no queue 'q' in vhost '/'", connector.Permanent},
		{404, "NOT_FOUND - home node 'rabbit@b' of durable queue 'q' in vhost '/' is down or inaccessible", connector.Transient},
		{404, "NOT_FOUND - failed to perform operation on queue 'q' in vhost '/' due to timeout", connector.Transient},
		{406, "PRECONDITION_FAILED - delivery acknowledgement on channel 1 timed out. Timeout value used: 1800000 ms.", connector.Transient}, //nolint:misspell // RabbitMQ's text
		{530, "NOT_ALLOWED - access to vhost '/' refused for user 'u': connection limit (1) is reached", connector.Transient},
		{530, "NOT_ALLOWED - vhost other not found", connector.Permanent},
		{320, "CONNECTION_FORCED - broker forced connection closure with reason 'shutdown'", connector.Transient},
	} {
		if got := connector.ClassOf(new(server).explain(&amqp091.Error{Code: c.code, Reason: c.reason})); got != c.want {
			t.Errorf("%s: %s, want %s", c.reason, got, c.want)
		}
	}
}

func TestHeaderValues(t *testing.T) {
	for want, value := range map[string]any{
		"\x01\x02\x03":         []byte{1, 2, 3},
		"text":                 "text",
		"-7":                   int32(-7),
		"":                     nil,
		"12.34":                amqp091.Decimal{Scale: 2, Value: 1234},
		"1970-01-01T00:01:00Z": time.Unix(60, 0),
		`[{"count":2}]`:        []any{amqp091.Table{"count": int64(2)}},
	} {
		if got := string(headerValue(value)); got != want {
			t.Errorf("%#v: %q, want %q", value, got, want)
		}
	}
}

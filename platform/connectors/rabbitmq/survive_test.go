package rabbitmq

import (
	"testing"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/connectors/rabbitmq/rabbitmqtest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestQueueToQueuePipelineSurvivesCrashesAndOutages(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	for _, queue := range []string{"from", "to"} {
		s.Do(t, func(c *amqp091.Channel) error {
			_, err := c.QueueDeclare(queue, true, false, false, false, nil)
			return err
		})
	}
	options := `"password":"guest","url":"` + s.URL() + `","queue":`
	connectortest.Survive(t, messagetest.Way(t, &Kind, options+`"from"`, options+`"to"`, options+`"from"`, func(t *testing.T) (all []string) {
		s.Do(t, func(c *amqp091.Channel) error {
			for {
				m, ok, err := c.Get("to", true)
				if !ok || err != nil {
					return err
				}
				all = append(all, string(m.Body))
			}
		})
		return all
	}))
}

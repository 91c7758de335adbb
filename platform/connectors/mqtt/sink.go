package mqtt

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session"
	"github.com/eclipse/paho.golang/paho/session/state"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

// publishOverhead is the most that a PUBLISH packet adds to its topic name and payload: the fixed header, the length of
// the name, the packet identifier and an empty property list.
const publishOverhead = 5 + 2 + 2 + 1

// maxPacketSize is the limit of the protocol, which applies unless the broker announces a lower one.
const maxPacketSize = 1<<28 - 1

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	b, err := brokerOf(spec, env, v)
	topic, retain := v.Text("topic"), v.Flag("retain")
	if err == nil && (topic != "" || !v.Has("route_by")) {
		if invalid := validateName(topic); invalid != nil {
			err = spec.Fault("topic", "%v", invalid)
		}
	}
	return "mqtt:" + topic, func(ctx context.Context) (messaging.Outbox, error) {
		o := &outbox{topic: topic, retain: retain, routed: v.Has("route_by"), session: &trackedSession{State: state.NewInMemory()}}
		var err error
		if o.client, err = b.connect(ctx, clientOptions{id: randomClientID(), config: paho.ClientConfig{Session: o.session}}); err != nil {
			return nil, err
		}
		return o, nil
	}, err
}

// trackedSession is a Paho session that records where the response to each message arrives. Paho's asynchronous
// publishing, which preserves the order of messages, does not return it.
type trackedSession struct {
	*state.State
	responses []<-chan packets.ControlPacket
}

// AddToSession implements session.SessionManager.
func (s *trackedSession) AddToSession(ctx context.Context, p session.Packet) (<-chan packets.ControlPacket, error) {
	response, err := s.State.AddToSession(ctx, p)
	if err == nil {
		s.responses = append(s.responses, response)
	}
	return response, err
}

// outbox publishes messages with QoS 1.
type outbox struct {
	*client
	session *trackedSession
	topic   string
	retain  bool
	routed  bool // topic names depend on rows
}

func (o *outbox) topicOf(key string) string {
	if key == "" {
		return o.topic
	}
	return o.topic + "/" + key
}

// Most returns 0, because the limit depends on the topic name. Validate checks it.
func (o *outbox) Most() int { return 0 }

// Validate implements messaging.Validator.
func (o *outbox) Validate(key string, value []byte) error {
	topic, limit := o.topicOf(key), maxPacketSize
	if p := o.connack.Properties; p != nil && p.MaximumPacketSize != nil {
		limit = int(min(*p.MaximumPacketSize, maxPacketSize))
	}
	if err := validateName(topic); err != nil {
		return err
	}
	if size := len(topic) + len(value) + publishOverhead; size > limit {
		return fmt.Errorf("the MQTT packet is %d bytes long, but the broker accepts at most %d", size, limit)
	}
	return nil
}

// Send publishes a message. It blocks while the broker's receive maximum is reached.
func (o *outbox) Send(ctx context.Context, key string, value []byte) error {
	p := &paho.Publish{Topic: o.topicOf(key), Payload: value, QoS: 1, Retain: o.retain}
	if _, err := o.paho.PublishWithOptions(ctx, p, paho.PublishOptions{Method: paho.PublishMethod_AsyncSend}); err != nil {
		return o.classify(o.cause(ctx, err))
	}
	return nil
}

// Confirm waits for the broker's acknowledgments.
func (o *outbox) Confirm(ctx context.Context) error {
	responses := o.session.responses
	o.session.responses = nil
	rejected := messaging.Rejections{}
	timeout := time.NewTimer(responseTimeout)
	defer timeout.Stop()
	for i, response := range responses {
		var packet packets.ControlPacket
		select {
		case packet = <-response:
			timeout.Reset(responseTimeout)
		case <-timeout.C:
			return o.explain(fmt.Errorf("no acknowledgment was received within %s", responseTimeout))
		case <-ctx.Done():
			return ctx.Err()
		}
		puback, ok := packet.Content.(*packets.Puback)
		if !ok { // the session has ended with the connection
			return o.classify(o.cause(ctx, paho.ErrConnectionLost))
		}
		if puback.ReasonCode < packets.PubackUnspecifiedError {
			continue
		}
		err := o.classify(reasonError{puback.ReasonCode, strings.TrimSuffix("publish to "+o.topic+": "+puback.Reason(), ": ")})
		if !errors.Is(err, messaging.ErrBadMessage) {
			return err
		}
		rejected[i] = err
	}
	if len(rejected) > 0 {
		return rejected
	}
	return nil
}

// classify separates the failures that one message causes from those of the connection.
func (o *outbox) classify(err error) error {
	var r reasonError
	if !errors.As(err, &r) {
		return o.explain(err)
	}
	badPayload := r.code == packets.DisconnectPacketTooLarge || r.code == packets.DisconnectPayloadFormatInvalid
	// Brokers have their own limits for topic names, such as the number of levels.
	badTopic := r.code == packets.DisconnectTopicNameInvalid || r.code == packets.DisconnectMalformedPacket || r.code == packets.DisconnectProtocolError
	if badPayload || badTopic && o.routed {
		return fmt.Errorf("%w: %w", messaging.ErrBadMessage, err)
	}
	return o.explain(err)
}

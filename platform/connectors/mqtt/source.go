package mqtt

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// retainedIfNew asks for retained messages only if the session did not have the subscription yet.
	retainedIfNew = 1
	// maxSubscriptionID is the largest subscription identifier in MQTT.
	maxSubscriptionID = 1<<28 - 1
)

// subscription is the configuration of a source and the state that outlives its connections.
type subscription struct {
	*broker
	filter   string
	clientID string // empty unless configured
	expiry   time.Duration
	onLoss   connector.LostPolicy
	memory   *memory.Account
	gap      *connector.DataLost // a lost session that has not been reported yet
	// foreignReported is set once a message of another client's subscription has been reported.
	foreignReported bool
}

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.StartPosition) (messaging.Inbox, error), error) {
	b, err := brokerOf(spec, env, v)
	s := &subscription{broker: b, memory: env.Memory, filter: v.Text("topic"), clientID: v.Text("client_id"), expiry: v.Duration("session_expiry"), onLoss: connector.LostPolicy(v.Text("on_data_lost"))}
	if invalid := validateFilter(s.filter); err == nil && invalid != nil {
		err = spec.Fault("topic", "%v", invalid)
	}
	return "mqtt:" + s.filter, s.open, err
}

// subscriptionOf returns the configured session, or else the shared subscription that the filter names.
func subscriptionOf(v connector.Values) connector.Subscription {
	b, err := brokerOf(connector.Spec{}, connector.Env{}, v)
	switch id, filter := v.Text("client_id"), v.Text("topic"); {
	case err != nil:
	case id != "":
		return connector.Subscription{Name: fmt.Sprintf("client ID %q at MQTT broker %s", id, b.address), Exclusive: true}
	case unshared(filter) != filter:
		return connector.Subscription{Name: fmt.Sprintf("shared subscription %q at MQTT broker %s", filter, b.address)}
	}
	return connector.Subscription{}
}

// session returns the client identifier and the expiry interval of the reader's session.
func (s *subscription) session(from messaging.StartPosition) (id string, expiry time.Duration) {
	switch {
	case from.Temporary && s.clientID != "": // brokers can authorize clients by the prefix of their identifier
		return s.clientID + rand.Text()[:8], 0
	case s.clientID != "":
		return s.clientID, s.expiry
	case from.Owner == "" || from.Temporary: // no later connection could resume the session
		return randomClientID(), 0
	}
	sum := sha256.Sum256([]byte(from.Owner))
	return "weir" + hex.EncodeToString(sum[:8]), s.expiry
}

// randomClientID returns an identifier within the 23 letters and digits that every broker must accept.
func randomClientID() string { return "weir" + rand.Text()[:16] }

// open connects and subscribes. from.Place is the filter of the previous connection, if there was one.
func (s *subscription) open(ctx context.Context, from messaging.StartPosition) (messaging.Inbox, error) {
	if from.Temporary { // as a member of the group, it would take messages from the other members
		s.filter = unshared(s.filter)
	}
	id, expiry := s.session(from)
	in := newInbox(s, from.Place)
	c, err := s.connect(ctx, clientOptions{id: id, expiry: expiry, config: in.config(), beforeRead: in.throttle})
	if err != nil {
		return nil, err
	}
	in.client = c
	if granted := c.connack.Properties; granted != nil && granted.SessionExpiryInterval != nil {
		if limit := time.Duration(*granted.SessionExpiryInterval) * time.Second; limit+time.Second <= expiry {
			s.log.Warn("the MQTT broker's session expiry interval is shorter than session_expiry", "broker", s.address, "session_expiry", expiry, "granted", limit)
			expiry = limit
		}
	}
	if from.Place != "" && expiry >= time.Second && !c.connack.SessionPresent {
		lost := &connector.DataLost{Split: s.filter, Reason: fmt.Sprintf("MQTT broker %s no longer has the session of client %s, so messages published since the last connection are missing; "+
			"the session expired (session_expiry is %s) or the broker restarted without persistence", s.address, id, s.expiry)}
		if s.onLoss == connector.FailOnLoss {
			// Discard the new session, or the next attempt would resume it and miss the loss.
			c.disconnect(&paho.Disconnect{Properties: &paho.DisconnectProperties{SessionExpiryInterval: new(uint32)}})
			return nil, connector.Unrecoverable(lost)
		}
		s.log.Warn("the MQTT session was lost", "error", lost)
		s.gap = lost
	}

	// The broker may send its entire backlog before it answers. Once the queue is full, the answer can only arrive
	// while messages are consumed, so a failure is then reported by Receive.
	subscribed := make(chan struct{})
	go func() {
		defer close(subscribed)
		if err := s.subscribe(c, from.Place); err != nil {
			c.fail(err)
		}
	}()
	select {
	case <-subscribed:
	case <-in.backlogged:
	case <-ctx.Done():
		c.fail(ctx.Err())
	}
	if err := context.Cause(c.alive); err != nil {
		in.Close()
		return nil, s.explain(err)
	}
	return in, nil
}

// id returns the subscription identifier, with which the broker labels the messages that match the filter.
func (s *subscription) id() int {
	return 1 + int(crc32.ChecksumIEEE([]byte(s.filter))%maxSubscriptionID)
}

// subscribe adds the filter to the session and removes the previous filter if it differs.
func (s *subscription) subscribe(c *client, previous string) error {
	request := &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: s.filter, QoS: 1, RetainHandling: retainedIfNew}}}
	if p := c.connack.Properties; p == nil || p.SubIDAvailable {
		id := s.id()
		request.Properties = &paho.SubscribeProperties{SubscriptionIdentifier: &id}
	}
	suback, err := c.paho.Subscribe(c.alive, request)
	switch {
	case err != nil && suback != nil:
		return reasonError{suback.Reasons[0], "subscribe to " + s.filter + ": " + (&packets.Suback{Reasons: suback.Reasons}).Reason(0)}
	case err != nil:
		return c.cause(c.alive, err)
	case previous == "" || previous == s.filter:
		return nil
	}
	// If the broker rejects the request, the inbox still discards the messages of that subscription.
	if unsuback, err := c.paho.Unsubscribe(c.alive, &paho.Unsubscribe{Topics: []string{previous}}); err != nil && unsuback == nil {
		return c.cause(c.alive, err)
	}
	return nil
}

// owns reports whether a message belongs to this subscription rather than to one that an earlier configuration left in
// the session. The identifier covers brokers that rewrite topics.
func (s *subscription) owns(p *paho.Publish) bool {
	if p.Properties != nil && p.Properties.SubscriptionIdentifier != nil && *p.Properties.SubscriptionIdentifier == s.id() {
		return true
	}
	return matches(s.filter, p.Topic)
}

// explainDisconnect adds the likely cause if a broker ends the connection of a configured client identifier. Not every
// broker reports a session takeover with a reason code.
func (s *subscription) explainDisconnect(err error) error {
	reason, _ := errors.AsType[reasonError](err)
	if s.clientID != "" && (reason.code == packets.DisconnectSessionTakenOver || errors.Is(err, io.ErrUnexpectedEOF)) {
		err = fmt.Errorf("%w; if another client also uses the client ID %q, the two clients disconnect each other and lose messages", err, s.clientID)
	}
	return s.explain(err)
}

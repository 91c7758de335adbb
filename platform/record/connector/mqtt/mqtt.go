// Package mqtt is the connector to brokers of MQTT 5. What they deliver is acknowledged once a
// checkpoint has it. It must not know when one is taken.
package mqtt

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/record/format"
)

// Kind is the line of the table.
var Kind = messaging.Kind{
	Name: "mqtt",
	Doc:  "Topics of brokers that speak MQTT 5, such as Mosquitto, EMQX and HiveMQ.",
	Example: `
CREATE TABLE readings (device STRING, celsius DOUBLE) WITH (
  'connector' = 'mqtt', 'url' = 'mqtt://localhost:1883', 'topic' = 'sensors/+/temperature'
);
CREATE TABLE alarms (device STRING, celsius DOUBLE) WITH (
  'connector' = 'mqtt', 'url' = 'mqtt://localhost:1883', 'topic' = 'alarms', 'route_by' = 'device'
);
INSERT INTO alarms SELECT device, celsius FROM readings WHERE celsius > 60;`,
	Source: &messaging.Reading{
		Doc: "Subscribes to topics. What is sent with QoS 1 or 2 comes at least once: it is acknowledged when a checkpoint has it, and the broker keeps it for a pipeline that stands still, as long as keep_for says. The format raw has the topic as the key.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "topic", Type: connector.Text, Public: true, Required: true, Doc: "The topic, which may have + and # in it."},
			{Name: "client_id", Type: connector.Text, Public: true, Doc: "What the broker knows the subscriber as; made of the pipeline's name if left out."},
			{Name: "keep_for", Type: connector.Duration, Default: "24h", Doc: "How long the broker keeps messages while nobody takes them."}}),
		Open: openSource,
	},
	Sink: &messaging.Writing{
		Doc: "Sends rows with QoS 1 until the broker confirms them: at least once.",
		Fields: slices.Concat(serverFields, []connector.Field{
			{Name: "topic", Type: connector.Text, Public: true, Required: true, Doc: "The topic."},
			{Name: "route_by", Type: connector.Text, Public: true, Doc: "A column whose text stands behind the topic, with a / between them."},
			{Name: "retain", Type: connector.Flag, Doc: "The broker keeps the last message of each topic for who subscribes later."}}),
		Open: openSink,
	},
}

var serverFields = slices.Concat([]connector.Field{
	{Name: "url", Type: connector.Text, Required: true, Public: true, Doc: "Where the broker is: mqtt://broker.example.com:1883; mqtts://broker.example.com:8883 with TLS."},
	{Name: "username", Type: connector.Text, Doc: "Who logs in."},
	{Name: "password", Type: connector.Secret, Doc: "The password."},
}, tlsoptions.Fields)

// Limits of a connection.
const (
	connectFor = 10 * time.Second
	keepAlive  = 30 * time.Second
	answerIn   = 30 * time.Second
	inFlight   = 1<<16 - 1 // messages that are not acknowledged, as many as they have numbers
	ahead      = 1024      // messages that are received and not taken
)

type server struct {
	address        string
	user, password string
	tls            *tls.Config
	dial           func(ctx context.Context, network, address string) (net.Conn, error)
}

func serverOf(spec connector.Spec, env connector.Env, v connector.Values) (*server, error) {
	u, err := url.Parse(v.Text("url"))
	if err != nil || u.Scheme != "mqtt" && u.Scheme != "mqtts" || u.Hostname() == "" {
		return nil, spec.Fault("url", "it is no address of a broker, such as mqtt://broker.example.com:1883")
	}
	if _, has := u.User.Password(); has {
		return nil, spec.Fault("url", "it has a password in it, which would show: set it by weir secret set NAME, and write password: ${secret:NAME}")
	}
	s, port := &server{user: v.Text("username"), password: v.Text("password"), dial: env.Dial}, "1883"
	if s.tls, err = tlsoptions.Of(spec, v, u.Scheme, "mqtts"); err != nil {
		return nil, err
	}
	if s.tls != nil {
		s.tls.ServerName, port = u.Hostname(), "8883"
	}
	if u.Port() != "" {
		port = u.Port()
	}
	s.address = net.JoinHostPort(u.Hostname(), port)
	return s, nil
}

// refusal is a reason by which a broker refuses something.
type refusal struct {
	code byte
	text string
}

func (r refusal) Error() string { return fmt.Sprintf("%s (0x%x)", r.text, r.code) }

// passing are reasons that may be gone the next time: the broker is busy, shuts down, or has a quota.
var passing = map[byte]bool{0x80: true, 0x83: true, 0x88: true, 0x89: true, 0x8b: true, 0x8d: true, 0x93: true, 0x96: true, 0x97: true, 0x9c: true, 0x9f: true}

func (s *server) explain(err error) error {
	return database.Explain(err, s.address, func(err error) error {
		var r refusal
		if !errors.As(err, &r) {
			return nil
		}
		if r.code == packets.ConnackBadUsernameOrPassword || r.code == packets.ConnackNotAuthorized {
			return database.Lasting(err, "the broker at %s does not let user %q in: is the password right?", s.address, s.user)
		}
		return &database.Fault{Text: fmt.Sprintf("the broker at %s: %v", s.address, err), Err: err, Lasting: !passing[r.code]}
	})
}

// link is a connection. One goroutine reads it.
type link struct {
	*server
	conn     net.Conn
	messages chan *packets.Publish
	answers  chan *packets.ControlPacket // to what we have sent
	closing  chan struct{}               // closed to end the goroutines
	ended    chan struct{}               // closed when nothing more comes
	err      error                       // why; it may be read then
	most     int                         // messages that the broker takes without having confirmed others
	size     int                         // of a packet that it takes; 0: any

	mu  sync.Mutex
	out *bufio.Writer
}

// connect logs in. Keep is how long the broker remembers a client that has gone; 0: not at all.
func (s *server) connect(ctx context.Context, client string, keep time.Duration) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, connectFor)
	defer cancel()
	conn, err := s.dial(ctx, "tcp", s.address)
	if err != nil {
		return nil, s.explain(database.Unreachable{Err: err})
	}
	if s.tls != nil {
		conn = tls.Client(conn, s.tls)
	}
	l := &link{server: s, conn: conn, out: bufio.NewWriter(conn), messages: make(chan *packets.Publish, ahead), answers: make(chan *packets.ControlPacket, inFlight), closing: make(chan struct{}), ended: make(chan struct{}), most: inFlight}
	in := bufio.NewReaderSize(conn, 64<<10)
	if err := l.login(ctx, in, client, keep); err != nil {
		_ = conn.Close()
		return nil, s.explain(err)
	}
	go l.read(in)
	go l.ping()
	return l, nil
}

func (l *link) login(ctx context.Context, in *bufio.Reader, client string, keep time.Duration) error {
	defer context.AfterFunc(ctx, func() { _ = l.conn.SetDeadline(time.Unix(1, 0)) })()
	seconds, most := uint32(min(keep/time.Second, 1<<32-1)), uint16(inFlight)
	hello := packets.NewControlPacket(packets.CONNECT)
	c := hello.Content.(*packets.Connect)
	c.ClientID, c.KeepAlive, c.CleanStart = client, uint16(keepAlive/time.Second), keep == 0
	c.Properties.SessionExpiryInterval, c.Properties.ReceiveMaximum = &seconds, &most
	c.Username, c.UsernameFlag, c.Password, c.PasswordFlag = l.user, l.user != "", []byte(l.password), l.password != ""
	if err := l.send(hello, true); err != nil {
		return err
	}
	answer, err := packets.ReadPacket(in)
	if err != nil {
		return fmt.Errorf("it does not answer as one of MQTT 5 does: %w", err)
	}
	welcome, ok := answer.Content.(*packets.Connack)
	if !ok {
		return errors.New("it is no broker of MQTT")
	}
	if welcome.ReasonCode != 0 {
		return refusal{welcome.ReasonCode, welcome.Reason()}
	}
	if n := welcome.Properties.ReceiveMaximum; n != nil {
		l.most = int(*n)
	}
	if n := welcome.Properties.MaximumPacketSize; n != nil {
		l.size = int(*n)
	}
	return nil
}

func (l *link) send(p *packets.ControlPacket, now bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.conn.SetWriteDeadline(time.Now().Add(answerIn))
	if err == nil {
		_, err = p.WriteTo(l.out)
	}
	if err == nil && now {
		err = l.out.Flush()
	}
	return err
}

func (l *link) read(in *bufio.Reader) {
	defer close(l.ended)
	for {
		p, err := packets.ReadPacket(in)
		if err != nil {
			if l.err = err; errors.Is(err, io.EOF) { // which is no end of messages
				l.err = io.ErrUnexpectedEOF
			}
			return
		}
		switch c := p.Content.(type) {
		case *packets.Publish:
			select {
			case l.messages <- c:
			case <-l.closing: // nobody takes any
				l.err = net.ErrClosed
				return
			}
		case *packets.Disconnect:
			l.err = refusal{c.ReasonCode, c.Reason()}
			return
		case *packets.Puback, *packets.Suback:
			l.answers <- p
		}
	}
}

// ping tells the broker that we live.
func (l *link) ping() {
	for {
		select {
		case <-time.After(keepAlive / 2):
		case <-l.ended:
			return
		}
		if l.send(packets.NewControlPacket(packets.PINGREQ), true) != nil {
			return
		}
	}
}

// answer waits for the next one.
func (l *link) answer(ctx context.Context) (*packets.ControlPacket, error) {
	select {
	case p := <-l.answers:
		return p, nil
	case <-l.ended:
		return nil, l.explain(l.err)
	case <-time.After(answerIn):
		return nil, l.explain(fmt.Errorf("no answer in %s", answerIn))
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Close hangs up.
func (l *link) Close() {
	_ = l.send(packets.NewControlPacket(packets.DISCONNECT), true)
	close(l.closing)
	_ = l.conn.Close()
	<-l.ended
}

func openSource(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context, messaging.From) (messaging.Inbox, error), error) {
	s, err := serverOf(spec, env, v)
	topic, client, keep := v.Text("topic"), v.Text("client_id"), v.Duration("keep_for")
	levels := strings.Split(topic, "/")
	for i, level := range levels {
		if err == nil && (strings.ContainsAny(level, "+#") && len(level) > 1 || level == "#" && i < len(levels)-1) {
			err = spec.Fault("topic", "%q: + stands for a whole part between two /, and # for all that follows, at the end", topic)
		}
	}
	return "mqtt:" + topic, func(ctx context.Context, from messaging.From) (messaging.Inbox, error) {
		id := client
		if id == "" && from.Owner != "" {
			sum := sha256.Sum256([]byte(from.Owner))
			id = "weir" + hex.EncodeToString(sum[:8]) // 23 letters and digits at most, which each broker takes
		}
		if id == "" {
			id = "weir" + rand.Text()[:16]
		}
		return s.subscribe(ctx, topic, id, keep)
	}, err
}

// inbox takes what a broker delivers.
type inbox struct {
	*link

	mu    sync.Mutex // Ack comes from elsewhere
	taken []uint16   // numbers of messages that are not acknowledged; 0: it wants none
	acked uint64     // how many messages stood before them
}

func (s *server) subscribe(ctx context.Context, topic, client string, keep time.Duration) (messaging.Inbox, error) {
	l, err := s.connect(ctx, client, keep)
	if err != nil {
		return nil, err
	}
	p := packets.NewControlPacket(packets.SUBSCRIBE)
	c := p.Content.(*packets.Subscribe)
	c.PacketID, c.Subscriptions = 1, []packets.SubOptions{{Topic: topic, QoS: 1}}
	err = l.send(p, true)
	if err == nil {
		p, err = l.answer(ctx)
	}
	if err == nil {
		if answer, ok := p.Content.(*packets.Suback); ok && len(answer.Reasons) == 1 && answer.Reasons[0] >= 0x80 {
			err = refusal{answer.Reasons[0], "subscribe to " + topic + ": " + answer.Reason(0)}
		}
	}
	if err != nil {
		l.Close()
		return nil, s.explain(err)
	}
	return &inbox{link: l}, nil
}

// Receive gives the next message.
func (in *inbox) Receive(ctx context.Context) (messaging.Message, error) {
	var p *packets.Publish
	select {
	case p = <-in.messages:
	default:
		select {
		case p = <-in.messages:
		case <-in.ended:
			return messaging.Message{}, in.explain(in.err)
		case <-ctx.Done():
			return messaging.Message{}, ctx.Err()
		}
	}
	in.mu.Lock()
	in.taken = append(in.taken, p.PacketID)
	in.mu.Unlock()
	return messaging.Message{Record: format.Record{Key: []byte(p.Topic), Value: p.Payload, TimeMicros: time.Now().UnixMicro()}}, nil
}

// Waits tells whether another one is there.
func (in *inbox) Waits() bool { return len(in.messages) > 0 }

// Ack acknowledges the first n.
func (in *inbox) Ack(n uint64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	for ; in.acked < n && len(in.taken) > 0; in.acked, in.taken = in.acked+1, in.taken[1:] {
		if in.taken[0] == 0 {
			continue
		}
		p := packets.NewControlPacket(packets.PUBACK)
		p.Content.(*packets.Puback).PacketID = in.taken[0]
		if err := in.send(p, false); err != nil {
			return in.explain(err)
		}
	}
	in.link.mu.Lock()
	defer in.link.mu.Unlock()
	return in.explain(in.out.Flush())
}

func openSink(spec connector.Spec, env connector.Env, v connector.Values) (string, func(context.Context) (messaging.Outbox, error), error) {
	s, err := serverOf(spec, env, v)
	topic, retain := v.Text("topic"), v.Flag("retain")
	if err == nil && strings.ContainsAny(topic, "+#") {
		err = spec.Fault("topic", "%q stands for several, and rows go to one", topic)
	}
	return "mqtt:" + topic, func(ctx context.Context) (messaging.Outbox, error) {
		l, err := s.connect(ctx, "weir"+rand.Text()[:16], 0)
		if err != nil {
			return nil, err
		}
		return &outbox{link: l, topic: topic, retain: retain}, nil
	}, err
}

// outbox sends messages, of which so many wait for a confirmation.
type outbox struct {
	*link
	topic   string
	retain  bool
	waiting int
	last    uint16
}

// Send sends a message.
func (o *outbox) Send(ctx context.Context, key string, value []byte) error {
	for o.waiting >= o.most {
		if err := o.confirmed(ctx); err != nil {
			return err
		}
	}
	if o.last++; o.last == 0 {
		o.last = 1
	}
	p := &packets.Publish{Topic: o.topic, Payload: value, QoS: 1, PacketID: o.last, Retain: o.retain, Properties: &packets.Properties{}}
	if key != "" {
		p.Topic += "/" + key
	}
	o.waiting++
	return o.explain(o.send(p.ToControlPacket(), o.waiting >= o.most))
}

func (o *outbox) confirmed(ctx context.Context) error {
	p, err := o.answer(ctx)
	if err != nil {
		return err
	}
	o.waiting--
	if answer, ok := p.Content.(*packets.Puback); ok && answer.ReasonCode >= 0x80 {
		return o.explain(refusal{answer.ReasonCode, "send to " + o.topic + ": " + answer.Reason()})
	}
	return nil
}

// Confirm waits until the broker has all of them.
func (o *outbox) Confirm(ctx context.Context) error {
	o.mu.Lock()
	err := o.out.Flush()
	o.mu.Unlock()
	if err != nil {
		return o.explain(err)
	}
	for o.waiting > 0 {
		if err := o.confirmed(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Most is what the broker says, but for a topic.
func (o *outbox) Most() int { return max(o.size-1024, 0) }

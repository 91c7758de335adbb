package embednats

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// ownerKey is the key of a consumer's metadata that names its owner.
	ownerKey = "weir.owner"
	// absentConsumer cannot be the name of a consumer, because it contains a path separator.
	absentConsumer = "not/owned"
	// ownershipTTL is how long a client can fetch and acknowledge without another lookup of the owner.
	ownershipTTL = time.Second
)

// consumerCall is a subject that addresses a consumer.
type consumerCall struct {
	tokens []string
	stream int // the index of the stream's name, which the consumer's name follows if there is one
	kind   consumerCallKind
}

type consumerCallKind int

const (
	createsConsumer consumerCallKind = iota
	managesConsumer
	consumes
)

// consumerCalls are the subjects that a Grant with a ConsumerOwner can contain, by prefix. The first match applies.
var consumerCalls = []struct {
	prefix string
	stream int
	kind   consumerCallKind
}{
	{"$JS.API.CONSUMER.CREATE.", 4, createsConsumer},
	{"$JS.API.CONSUMER.DURABLE.CREATE.", 5, createsConsumer},
	{"$JS.API.CONSUMER.MSG.NEXT.", 5, consumes},
	{"$JS.API.CONSUMER.", 4, managesConsumer},
	{"$JS.ACK._.", 4, consumes}, // with a domain and an account
	{"$JS.ACK.", 2, consumes},
	{"$JS.FC._.", 4, consumes},
	{"$JS.FC.", 2, consumes},
}

func parseConsumerCall(subject []byte) (consumerCall, bool) {
	for _, c := range consumerCalls {
		if len(subject) > len(c.prefix) && string(subject[:len(c.prefix)]) == c.prefix {
			tokens := strings.Split(string(subject), ".")
			return consumerCall{tokens, c.stream, c.kind}, len(tokens) > c.stream
		}
	}
	return consumerCall{}, false
}

func (c consumerCall) subject() string    { return strings.Join(c.tokens, ".") }
func (c consumerCall) streamName() string { return c.tokens[c.stream] }

func (c consumerCall) consumerName() string {
	if len(c.tokens) == c.stream+1 {
		return ""
	}
	return c.tokens[c.stream+1]
}

// consumerOwner restricts one connection to the consumers of its owner.
//
// It rewrites requests instead of answering them, so NATS still checks the permissions and sends every response. A
// request for another owner's consumer becomes one for a consumer that does not exist, which reveals nothing.
type consumerOwner struct {
	name      string
	directory consumerDirectory
	owned     map[[2]string]bool // by stream and consumer
	expires   time.Time          // of owned
}

// owns reports whether a consumer exists and is the owner's.
func (o *consumerOwner) owns(stream, consumer string, cached bool) (bool, error) {
	if now := time.Now(); !cached || now.After(o.expires) {
		o.owned, o.expires = map[[2]string]bool{}, now.Add(ownershipTTL)
	}
	key := [2]string{stream, consumer}
	if consumer == "" || o.owned[key] {
		return consumer != "", nil
	}
	owner, err := o.directory.owner(stream, consumer)
	if owner == o.name {
		o.owned[key] = true
	}
	return owner == o.name, err
}

// use returns the subject for a call that does not create a consumer.
func (o *consumerOwner) use(call consumerCall) (string, error) {
	owned, err := o.owns(call.streamName(), call.consumerName(), call.kind == consumes)
	if !owned && call.consumerName() != "" {
		call.tokens[call.stream+1] = absentConsumer
	}
	return call.subject(), err
}

// create returns the subject and the body for a request that creates or updates a consumer.
func (o *consumerOwner) create(call consumerCall, request server.CreateConsumerRequest) (subject string, body []byte, err error) {
	stream, name := call.streamName(), call.consumerName()
	for _, other := range []string{request.Config.Name, request.Config.Durable} {
		if name == "" {
			name = other
		} else if other != "" && other != name {
			return "", nil, fmt.Errorf("%w for a consumer with the two names %.100q and %.100q", errNotPermitted, name, other)
		}
	}
	owned, err := o.owns(stream, name, false)
	switch {
	case err != nil:
		return "", nil, err
	case owned:
	case request.Action == server.ActionUpdate:
		return fmt.Sprintf(server.JSApiConsumerInfoT, stream, absentConsumer), nil, nil
	default:
		if err := o.directory.checkQuota(stream, o.name); err != nil {
			return "", nil, err
		}
		request.Action = server.ActionCreate // NATS rejects it if another owner has the name, even since the lookup
	}
	metadata := map[string]string{}
	maps.Copy(metadata, request.Config.Metadata)
	metadata[ownerKey], request.Config.Metadata = o.name, metadata
	body, err = json.Marshal(request)
	return call.subject(), body, err
}

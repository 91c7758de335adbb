package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
)

// Mapping routes the messages of plain clients to the partitions of a topic. A topic with one stream has it as the
// stream's subject transform. Streams cannot share a subject, so a topic with several requires it as a subject mapping of
// the NATS account.
type Mapping struct{ Source, Destination string }

// String returns the mapping as an entry of a mappings block in the NATS server's configuration.
func (m Mapping) String() string { return fmt.Sprintf("%q: %q", m.Source, m.Destination) }

// Mapping returns the mapping of the topic.
func (t Topic) Mapping() Mapping {
	t = t.Normalize()
	return Mapping{t.PublicSubject("*"), t.root() + "{{partition(" + strconv.Itoa(t.Partitions) + ",1)}}.k.{{wildcard(1)}}"}
}

// ErrMapping means that the messages of plain clients would not reach the right partition.
var ErrMapping = errors.New("the NATS subject mapping for the topic is missing or incorrect")

// mappingProbes is the number of keys that CheckMapping tries. It takes several to tell partition counts apart.
const mappingProbes = 12

// CheckMapping tests how the connected server maps the topic's public subject, without delivering any message. A topic
// with one stream requires no mapping, but one that is left over from a deleted topic must not misroute its records.
func CheckMapping(ctx context.Context, nc *nats.Conn, t Topic) error {
	t = t.Normalize()
	for i := range mappingProbes {
		key := "probe-" + strconv.Itoa(i)
		subject := t.PublicSubject(key)
		want := t.root() + strconv.Itoa(Partition([]byte(key), t.Partitions)) + ".k." + key
		got, err := traceMapping(ctx, nc, subject)
		switch {
		case err != nil:
			return fmt.Errorf("cannot check the subject mapping for topic %s: %w", t.Name, err)
		case !t.Sharded() && !strings.HasPrefix(got, t.root()):
			return nil
		case got == "":
			return fmt.Errorf("%w: server %s has no mapping for subject %s", ErrMapping, nc.ConnectedServerName(), t.PublicSubject("*"))
		case got != want:
			return fmt.Errorf("%w: server %s maps subject %s to %s, expected %s", ErrMapping, nc.ConnectedServerName(), subject, got, want)
		}
	}
	return nil
}

// MappingHint returns the fix for ErrMapping.
func (t Topic) MappingHint() string {
	if !t.Sharded() {
		return fmt.Sprintf("remove the mapping of %q from every NATS server and restart them", t.Mapping().Source)
	}
	return fmt.Sprintf("add this to Weir's account on every NATS server and reload them: mappings { %s }", t.Mapping())
}

// traceMapping returns the subject to which the server maps another, or an empty string.
func traceMapping(ctx context.Context, nc *nats.Conn, subject string) (to string, _ error) {
	for report, err := range traceMessage(ctx, nc, subject) {
		if err != nil {
			return "", err
		}
		if report.fromClient() { // other servers report the message too, as coming from a route
			return report.event("sm").To, nil
		}
	}
	return "", nil
}

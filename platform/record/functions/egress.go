package functions

import (
	"fmt"
	"strings"
)

// An egress is named like a function type. A record may also name a topic, as the records for StateFun's Kafka and
// Kinesis egresses do. It is then routed to "namespace/name/topic" or, if no egress has that name, to "namespace/name".

// MaxNamedTopicBytes is Kafka's maximum length of a topic name.
const MaxNamedTopicBytes = 249

// CutEgress splits an egress ID into the egress and its optional topic.
func CutEgress(name string) (egress, topic string) {
	if i := strings.IndexByte(name, '/'); i >= 0 {
		if j := strings.IndexByte(name[i+1:], '/'); j >= 0 {
			return name[:i+1+j], name[i+2+j:]
		}
	}
	return name, ""
}

// CheckEgress validates an egress ID, with or without a topic.
func CheckEgress(text string) error {
	egress, topic := CutEgress(text)
	if err := CheckType(egress); err != nil {
		return err
	}
	if len(egress) < len(text) {
		return CheckNamedTopic(topic)
	}
	return nil
}

// CheckNamedTopic validates a topic name that a record specifies.
func CheckNamedTopic(topic string) error {
	if !isName(topic) || len(topic) > MaxNamedTopicBytes {
		return fmt.Errorf("%w: topic %.80q: expected 1 to %d letters, digits, '.', '_' or '-'", ErrAddress, topic, MaxNamedTopicBytes)
	}
	return nil
}

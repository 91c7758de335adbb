package jetstream

import (
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// DisplayDecoder decodes stored messages for display.
type DisplayDecoder struct{ one shower }

// Show decodes the records of a message that the caller read from the stream. The data passed to
// each is valid until it returns.
func (s *DisplayDecoder) Show(m *nats.Msg, sequence uint64, stored time.Time, partition int, each func(Found) error) error {
	return s.one.message(m, delivery{stream: sequence, timeNanos: stored.UnixNano()}, partition, each)
}

// PartitionOf returns the partition of a message, from its subject.
func (t Topic) PartitionOf(subject string) (int, bool) {
	rest, ok := strings.CutPrefix(subject, internalRoot)
	for _, token := range [...]string{t.Namespace, ".", nameToken(t.Name), "."} {
		if ok {
			rest, ok = strings.CutPrefix(rest, token)
		}
	}
	number, _, _ := strings.Cut(rest, ".")
	partition, err := strconv.Atoi(number)
	return partition, ok && err == nil && partition >= 0 && partition < t.Partitions
}

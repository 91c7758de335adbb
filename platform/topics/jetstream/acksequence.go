package jetstream

import (
	"bytes"

	"github.com/nats-io/nats.go"
)

// track records the sequence in an acknowledgement. The lock is held.
func (f *flight) track(m *nats.Msg) {
	if f.highest == nil {
		return
	}
	stream, sequence := parseAck(m.Data)
	switch highest := f.highest[string(stream)]; {
	case highest == nil || sequence == 0:
		f.highest = nil
	case sequence > *highest:
		*highest = sequence
	}
}

// parseAck reads the stream and the sequence of a successful acknowledgement without allocating. The sequence is 0 if the
// acknowledgement has an unknown form.
func parseAck(ack []byte) (stream []byte, sequence uint64) {
	_, rest, _ := bytes.Cut(ack, []byte(`"stream":"`))
	stream, rest, _ = bytes.Cut(rest, []byte(`"`))
	_, rest, _ = bytes.Cut(rest, []byte(`"seq":`))
	for ; len(rest) > 0 && '0' <= rest[0] && rest[0] <= '9'; rest = rest[1:] {
		sequence = 10*sequence + uint64(rest[0]-'0')
	}
	return stream, sequence
}

// Sequences returns the highest acknowledged sequence of each shard, or nil if they are unknown.
func (p *Publisher) Sequences() (out []uint64) {
	p.flight.mu.Lock()
	defer p.flight.mu.Unlock()
	if p.flight.highest == nil {
		return nil
	}
	for _, shard := range p.topic.Shards() {
		out = append(out, *p.flight.highest[shard.Stream])
	}
	return out
}

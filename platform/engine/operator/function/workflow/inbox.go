package workflow

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
)

// Limits of one address of a workflow. Signals have their own limits, so a full mailbox never blocks one.
const (
	MaxMailboxMessages = 10_000_000
	MaxMailboxBytes    = 1 << 30
	MaxBufferedSignals = 100_000
	MaxSignalBytes     = 256 << 20
	// SignalRetention is how long signals stay buffered at an address without a suspended handler or further signals.
	// They then become dead letters.
	SignalRetention = 7 * 24 * time.Hour
)

// inbox is a queue in stateInbox. Its name is that of a record with its inboxSize, and the prefix of its messages:
//
//	name | u16 length of the group | group | u64 sequence number      (big-endian)
type inbox struct {
	name, contents  string
	messages, bytes int
}

var (
	mailbox = inbox{"m", "waiting messages", MaxMailboxMessages, MaxMailboxBytes}
	signals = inbox{"s", "buffered signals", MaxBufferedSignals, MaxSignalBytes} // grouped by type name
)

type inboxSize struct {
	Next     uint64 `json:"next"`
	Messages int    `json:"messages"`
	Bytes    int    `json:"bytes"`
	Expires  int64  `json:"expires,omitempty"` // the time of timerSignals
}

func (q inbox) prefix(group string) []byte {
	return append(binary.BigEndian.AppendUint16([]byte(q.name), uint16(len(group))), group...)
}

func (a address) loadSize(q inbox) (size inboxSize, err error) {
	if stored := a.getRecord(stateInbox, q.name); stored != nil {
		err = json.Unmarshal(stored, &size)
	}
	return size, a.corrupt(err)
}

func (a address) storeSize(q inbox, size inboxSize) error {
	if size.Messages > 0 {
		return a.putRecord(stateInbox, q.name, replay.EncodeJSON(size))
	}
	a.moveTimer(timerSignals, &size.Expires, 0)
	a.deleteRecord(stateInbox, q.name)
	return nil
}

// enqueue adds a message and returns the new length of the inbox. If the inbox is full, it rejects the message and
// returns 0.
func (a address) enqueue(q inbox, group string, m *message) (int, error) {
	size, err := a.loadSize(q)
	if err != nil {
		return 0, err
	}
	encoded := m.encode()
	if size.Messages == q.messages || size.Bytes+len(encoded) > q.bytes {
		return 0, a.reject(m, fmt.Sprintf("the address has reached the limit of %d %s or %d MiB", q.messages, q.contents, q.bytes>>20), false)
	}
	if err := a.putRecord(stateInbox, string(binary.BigEndian.AppendUint64(q.prefix(group), size.Next)), encoded); err != nil {
		return 0, err
	}
	size.Next++
	size.Messages++
	size.Bytes += len(encoded)
	return size.Messages, a.storeSize(q, size)
}

// dequeue removes the oldest message of a group, and returns it with the new length of the inbox. It returns nil if the
// group is empty.
func (a address) dequeue(q inbox, group string) (m *message, remaining int, err error) {
	name := a.firstRecord(q.prefix(group))
	if name == "" {
		return nil, 0, nil
	}
	size, err := a.loadSize(q)
	if err != nil {
		return nil, 0, err
	}
	encoded := a.getRecord(stateInbox, name)
	if m, err = a.decodeStoredMessage(encoded); err != nil {
		return nil, 0, err
	}
	a.deleteRecord(stateInbox, name)
	size.Messages--
	size.Bytes -= len(encoded)
	return m, size.Messages, a.storeSize(q, size)
}

func sequenceOf(name string) uint64 { return binary.BigEndian.Uint64([]byte(name[len(name)-8:])) }

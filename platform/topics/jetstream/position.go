package jetstream

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector"
)

// position is where a reader stands in a partition. Everything of the partition
// up to Sequence was given; with Row > 0, of the message at Sequence itself only
// the rows before Row.
type position struct {
	Incarnation uint64 `json:"incarnation"`
	Sequence    uint64 `json:"sequence"`
	Row         int32  `json:"row,omitempty"`
	// TimeNanos is when the server stored the message at Sequence; 0: unknown.
	TimeNanos int64 `json:"time,omitempty"`
	// Clear, where it is above Sequence: up to there the stream holds messages of
	// other partitions only, whose end is no loss here.
	Clear uint64 `json:"clear,omitempty"`
	// Count is how many messages of the partition were given, see account.
	Count count `json:"count,omitzero"`
	// Base is the sequence up to which the topic was compacted when the reader started; see topicarchive.Root.Missing.
	Base uint64 `json:"base,omitempty"`
	// RolledBack is the highest sequence that the reader had reached before a rollback that it skipped; see skipsCopy.
	RolledBack uint64 `json:"rolled_back,omitempty"`
}

// reach is how far the stream was when the position was taken, as far as it tells.
func (p position) reach() uint64 { return max(p.Sequence, p.Clear) }

// next is the first sequence at which the partition may have something to read.
func (p position) next() uint64 {
	if p.Row > 0 {
		return p.Sequence // the rest of that message
	}
	return p.reach() + 1
}

// maxPositionBytes bounds what is read as a position.
const maxPositionBytes = 1 << 10

// append writes p as JSON without allocating.
func (p position) append(dst []byte) connector.Position {
	dst = append(dst, `{"incarnation":`...)
	dst = strconv.AppendUint(dst, p.Incarnation, 10)
	dst = append(dst, `,"sequence":`...)
	dst = strconv.AppendUint(dst, p.Sequence, 10)
	if p.Row != 0 {
		dst = append(dst, `,"row":`...)
		dst = strconv.AppendInt(dst, int64(p.Row), 10)
	}
	if p.TimeNanos != 0 {
		dst = append(dst, `,"time":`...)
		dst = strconv.AppendInt(dst, p.TimeNanos, 10)
	}
	if p.Clear > p.Sequence {
		dst = append(dst, `,"clear":`...)
		dst = strconv.AppendUint(dst, p.Clear, 10)
	}
	if p.Base != 0 {
		dst = append(dst, `,"base":`...)
		dst = strconv.AppendUint(dst, p.Base, 10)
	}
	if p.RolledBack != 0 {
		dst = append(dst, `,"rolled_back":`...)
		dst = strconv.AppendUint(dst, p.RolledBack, 10)
	}
	if p.Count != (count{}) {
		dst = append(dst, `,"count":{"since":`...)
		dst = strconv.AppendUint(dst, p.Count.Since, 10)
		dst = append(dst, `,"messages":`...)
		dst = strconv.AppendUint(dst, p.Count.Messages, 10)
		if p.Count.Complete {
			dst = append(dst, `,"complete":true`...)
		}
		dst = append(dst, '}')
	}
	return append(dst, '}')
}

// parsePosition reads a position of this or a later version: fields that are
// not known are passed over.
func parsePosition(data connector.Position) (position, error) {
	var p position
	if len(data) > maxPositionBytes {
		return p, fmt.Errorf("the position is %d bytes long, but the limit is %d", len(data), maxPositionBytes)
	}
	d := json.NewDecoder(bytes.NewReader(data))
	if err := d.Decode(&p); err != nil {
		return p, fmt.Errorf("position %.100q: %w", data, err)
	}
	if d.More() {
		return p, fmt.Errorf("invalid position %.100q: unexpected trailing data", data)
	}
	if p.Row < 0 || p.TimeNanos < 0 || p.Row > 0 && p.Sequence == 0 {
		return p, fmt.Errorf("position %.100q: the row, time or sequence number is out of range", data)
	}
	if p.Clear <= p.Sequence {
		p.Clear = 0
	}
	return p, nil
}

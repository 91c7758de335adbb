package rowqueue

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The state of the only key:
//
//	queue: | sequence number 8 | -> | event time 8 | origin length 3 | row kind 1 | row length 4 | ID 16 | origin | packed row | result |
//	origin: | sequence 8 | partition 4 | row 4 | topic |
//	queue: empty -> | next sequence number 8 |
//	queue: the counters of NextRowID
//
// The origin is empty if it is unknown, and the result is empty until it arrives.
const queueState state.ID = 0

// States returns the state of a queue. The codec identifies the encoding of the worker's results.
func States(codec string, input *schema.Schema) []jobgraph.State {
	return []jobgraph.State{{Name: "queue", Kind: "map", Form: "hosted", Codec: codec, Value: input.String()}}
}

const (
	idBytes     = 16
	headerBytes = 16 + idBytes
	originBytes = 16 // without the topic
)

// MaxRowBytes is the size limit of an input row, which must fit into a state value.
const MaxRowBytes = state.MaxValueBytes - headerBytes

// counterEntry keeps sequence numbers unique across restarts.
var counterEntry = []byte{}

// marker is a timer that the key has while its queue is stored, so that a restore finds the key.
var marker = state.Timer{Kind: state.EventTime, Time: async.MarkerTime}

// storage tracks the copy of the queue in keyed state.
type storage struct {
	key      []byte // nil before the first row
	hash     uint64
	from, to uint64 // the stored sequence numbers; to is exclusive
}

func (o *Operator) rememberKey(b *batch.Batch) error {
	if o.stored.key != nil || b.Len() == 0 {
		return nil
	}
	keyer, err := batch.NewKeyer(b.Schema, o.ctx.Key[0])
	if err == nil {
		err = keyer.Encode(b)
	}
	if err != nil {
		return err
	}
	o.stored.key, o.stored.hash = bytes.Clone(keyer.Keys.Bytes[:keyer.Keys.Offsets[1]]), keyer.Hashes[0]
	if value, _ := o.ctx.State.GetEntry(o.slot(), queueState, counterEntry); len(value) == 8 {
		next := binary.BigEndian.Uint64(value)
		o.stored.from, o.stored.to, o.queue.Next = next, next, next
	}
	return nil
}

// Barrier writes the changes of the queue to keyed state.
func (o *Operator) Barrier(b element.Barrier) (operator.Snapshot, error) {
	o.gate.Barrier(b.ID)
	if o.stored.from < o.queue.Next {
		if err := o.store(); err != nil {
			return operator.Snapshot{}, fmt.Errorf("cannot store the queue: %w", err)
		}
	}
	return operator.Snapshot{Keyed: o.ctx.State.Freeze()}, nil
}

// slot returns the slot of the only key.
func (o *Operator) slot() state.Slot {
	s := &o.stored
	state.MakeRoom(o.ctx.State)
	return o.ctx.State.Resolve(state.Keys{Bytes: s.key, Offsets: []int32{0, int32(len(s.key))}}, []uint64{s.hash}, nil)[0]
}

func (o *Operator) store() error {
	s, backend := &o.stored, o.ctx.State
	slot := o.slot()
	first := o.queue.Next - uint64(len(o.queue.Rows))
	for sequence := s.from; sequence < min(s.to, first); sequence++ {
		backend.DeleteEntry(slot, queueState, binary.BigEndian.AppendUint64(nil, sequence))
	}
	if err := backend.PutEntry(slot, queueState, counterEntry, binary.BigEndian.AppendUint64(nil, o.queue.Next)); err != nil {
		return err
	}
	if s.from, s.to = first, o.queue.Next; len(o.queue.Rows) == 0 {
		backend.DeleteTimer(slot, marker)
		return nil
	}
	backend.SetTimer(slot, marker)
	var value []byte
	for _, e := range o.queue.Rows {
		if e.stored {
			continue
		}
		value = binary.LittleEndian.AppendUint64(value[:0], uint64(e.time))
		value = binary.LittleEndian.AppendUint32(value, uint32(len(e.origin))|uint32(e.kind)<<24)
		value = binary.LittleEndian.AppendUint32(value, uint32(len(e.row)))
		value = append(append(append(value, e.id[:]...), e.origin...), e.row...)
		if len(value)+len(e.result) <= state.MaxValueBytes { // a larger result is computed again after a restart
			value = append(value, e.result...)
		}
		if err := backend.PutEntry(slot, queueState, binary.BigEndian.AppendUint64(nil, e.sequence), value); err != nil {
			return err
		}
		e.stored = true
	}
	return nil
}

// restore loads the stored queue. Its rows hold back all watermarks, which restart with the attempt.
func (o *Operator) restore() error {
	due := o.ctx.State.Due(state.EventTime, marker.Time, 1, nil)
	if len(due) == 0 {
		return nil
	}
	key, hash := o.ctx.State.Key(due[0].Slot)
	o.stored.key, o.stored.hash = bytes.Clone(key), hash
	for sequence, value := range o.ctx.State.Scan(due[0].Slot, queueState, nil) {
		if len(sequence) == 0 || len(sequence) == rowCounterKeyBytes {
			continue
		}
		e, ok := restoreEntry(sequence, bytes.Clone(value))
		if !ok {
			return fmt.Errorf("cannot restore the queue: %w", state.ErrDamaged)
		}
		o.add(e)
	}
	o.stored.from, o.stored.to = o.queue.Next-uint64(len(o.queue.Rows)), o.queue.Next
	o.backlog.Throttle()
	o.ctx.Wake()
	return nil
}

func restoreEntry(sequence, value []byte) (*entry, bool) {
	if len(sequence) != 8 || len(value) < headerBytes {
		return nil, false
	}
	rowStart := headerBytes + int(binary.LittleEndian.Uint32(value[8:])&(1<<24-1))
	rowEnd := rowStart + int(binary.LittleEndian.Uint32(value[12:]))
	if rowEnd > len(value) {
		return nil, false
	}
	e := &entry{
		sequence: binary.BigEndian.Uint64(sequence), kind: value[11], time: int64(binary.LittleEndian.Uint64(value)), watermark: element.MinTime,
		id: [idBytes]byte(value[headerBytes-idBytes:]), origin: value[headerBytes:rowStart], row: value[rowStart:rowEnd], stored: true,
	}
	if rowEnd < len(value) {
		e.result = value[rowEnd:]
	}
	return e, true
}

func encodeOrigin(origin *batch.Origin, row int) []byte {
	if origin == nil {
		return nil
	}
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, originBytes+len(origin.Topic)), origin.Sequences[row])
	b = binary.LittleEndian.AppendUint32(b, uint32(origin.Partition))
	b = binary.LittleEndian.AppendUint32(b, uint32(origin.Rows[row]))
	return append(b, origin.Topic...)
}

// setOrigin restores the origin of a batch with one row.
func setOrigin(b *batch.Batch, encoded []byte) {
	if len(encoded) < originBytes {
		return
	}
	origin := b.MakeOrigin(string(encoded[originBytes:]), int32(binary.LittleEndian.Uint32(encoded[8:])))
	origin.Sequences[0], origin.Rows[0] = binary.LittleEndian.Uint64(encoded), int32(binary.LittleEndian.Uint32(encoded[12:]))
}

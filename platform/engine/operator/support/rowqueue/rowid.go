package rowqueue

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// A row's ID is a hash of its content, its event time and the next value of a counter. Counters never reset, so equal
// rows have distinct IDs. An ID is the same after a crash if the rows that share its counter keep their order.
//
// Each source partition therefore has its own counter. A row without an origin, such as the result of an aggregation,
// selects a counter by its content. One counter per distinct row would be exact, but its state would be unbounded. The
// offset is not a substitute for a counter, because UNNEST and UNION ALL produce equal rows from one record.
//
//	| 2, the tag of a canonical binary key | counter 2 | -> | number of rows 8 |
const (
	countersPerKind    = 1 << 15 // for partitions, and again for contents
	rowCounterKeyBytes = 3
)

// NextRowID returns the basis of a row's idempotency keys, given its encoded content. It updates a counter in a map state.
func NextRowID(ctx *operator.Context, slot state.Slot, counters state.ID, origin *batch.Origin, time int64, content []byte) ([]byte, error) {
	digest := sha256.Sum256(append(fmt.Appendf(nil, "%d ", time), content...))
	counter := countersPerKind + binary.BigEndian.Uint16(digest[:])%countersPerKind
	if origin != nil {
		counter = uint16((crc32.ChecksumIEEE([]byte(origin.Topic)) + uint32(origin.Partition)) % countersPerKind)
	}
	key := binary.BigEndian.AppendUint16([]byte{2}, counter)
	var count uint64
	if value, _ := ctx.State.GetEntry(slot, counters, key); len(value) == 8 {
		count = binary.BigEndian.Uint64(value)
	}
	if err := ctx.State.PutEntry(slot, counters, key, binary.BigEndian.AppendUint64(nil, count+1)); err != nil {
		return nil, fmt.Errorf("cannot store a row counter: %w", err)
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%q %d %q %d/%d %x", ctx.PipelineUID, ctx.Born, ctx.Operator, counter, count, digest))
	return id[:idBytes], nil
}

// HasRepeatableID reports whether a row gets the same ID after a crash even if no checkpoint has stored it.
func HasRepeatableID(ctx *operator.Context, origin *batch.Origin) bool {
	return ctx.RepeatableInput && origin != nil
}

package remote

import (
	"encoding/binary"
	"errors"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/wire"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

// ErrDamaged says that what an address keeps cannot be read.
var ErrDamaged = errors.New("the state of a remote function is corrupt")

// status is what an address keeps besides mail and values:
//
//	0  u64  number of the next message
//	8  u64  requests whose effects were applied
//	16 i64  when the last one was (microseconds)
//	24 i64  when the timer of expiry is due; 0: there is none
type status []byte

const statusBytes = 32

func (s status) next() uint64          { return binary.LittleEndian.Uint64(s) }
func (s status) setNext(v uint64)      { binary.LittleEndian.PutUint64(s, v) }
func (s status) calls() uint64         { return binary.LittleEndian.Uint64(s[8:]) }
func (s status) setCalls(v uint64)     { binary.LittleEndian.PutUint64(s[8:], v) }
func (s status) called() int64         { return int64(binary.LittleEndian.Uint64(s[16:])) }
func (s status) setCalled(v int64)     { binary.LittleEndian.PutUint64(s[16:], uint64(v)) }
func (s status) expiry() int64         { return int64(binary.LittleEndian.Uint64(s[24:])) }
func (s status) setExpiry(v int64)     { binary.LittleEndian.PutUint64(s[24:], uint64(v)) }
func number(sub []byte) uint64         { return binary.BigEndian.Uint64(sub) }
func numberBytes(n uint64) (b [8]byte) { binary.BigEndian.PutUint64(b[:], n); return b }

// mail is a message as it stands in state: caller type, caller id, type name, then
// the value. Each begins with 0 if it is absent, or 1 + its length. A further byte sets endsBatch.
type mail struct {
	callerType, callerID, typename, value []byte
	endsBatch                             bool
}

func appendMail(dst []byte, b *batch.Batch, row int) []byte {
	for _, col := range [...]int{functions.MessageCallerType, functions.MessageCallerID, functions.MessageTypename, functions.MessageValue} {
		c := &b.Columns[col]
		if c.Null(row) {
			dst = append(dst, 0)
			continue
		}
		v := c.BytesAt(row)
		dst = binary.AppendUvarint(dst, uint64(len(v))+1)
		dst = append(dst, v...)
	}
	return dst
}

func (m *mail) read(b []byte) error {
	for _, f := range [...]*[]byte{&m.callerType, &m.callerID, &m.typename, &m.value} {
		n, used := binary.Uvarint(b)
		if used <= 0 || n > uint64(len(b)-used)+1 {
			return ErrDamaged
		}
		if n == 0 {
			*f, b = nil, b[used:]
			continue
		}
		*f, b = b[used:used+int(n)-1:used+int(n)-1], b[used+int(n)-1:]
	}
	m.endsBatch = len(b) > 0
	return nil
}

// wireAddress parts a type into the protocol's two names.
func wireAddress(typ, id string) wire.Address {
	namespace, name, _ := strings.Cut(typ, "/")
	return wire.Address{Namespace: []byte(namespace), Type: []byte(name), ID: []byte(id)}
}

package deadletter

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/consolidate"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/packed"
)

// The key of a retractable error's dead letter is openPrefix and the error's ID. When the row is retracted, a record with
// closedPrefix and the same ID follows. Other decoded rows have no key. See ADR 140.
const (
	openPrefix   = "error:"
	closedPrefix = "retracted:"
	errorIDBytes = 16
)

// ErrorID returns the ID of the retractable error that a dead letter opens or closes. It is empty for other dead letters.
func ErrorID(key []byte, decoded bool) (id string, closes bool) {
	if rest, found := bytes.CutPrefix(key, []byte(openPrefix)); decoded && found {
		return string(rest), false
	}
	if rest, found := bytes.CutPrefix(key, []byte(closedPrefix)); decoded && found {
		return string(rest), true
	}
	return "", false
}

// NetError is a rejected row of a changelog that no opposite change has canceled.
type NetError struct {
	Reason string
	Row    []byte // as JSON
	Closes bool   // the change is a retraction

	id   []byte
	time int64
}

// Pending counts the rejected rows of a changelog during an epoch.
type Pending struct {
	*consolidate.Table
	of      *schema.Schema // of format and encoder
	format  *packed.Format
	encoder *json.Encoder
	scratch []byte
}

// NewPending returns an empty collection. The caller must call Reset when it no longer uses it.
func NewPending(ctx *operator.Context) *Pending { return &Pending{Table: consolidate.NewTable(ctx)} }

// Count adds a rejected insert or retraction. The ID omits names and the reason, so that it survives edits and upgrades.
func (p *Pending) Count(reason string, b *batch.Batch, row int) error {
	if p.of != b.Schema {
		p.of, p.format, p.encoder = b.Schema, packed.New(b.Schema), json.NewEncoder(b.Schema)
	}
	p.scratch = p.format.Append(p.scratch[:0], b.Columns, row)
	id, reason := sha256.Sum256(p.scratch), Cut(reason)
	p.scratch = append(binary.LittleEndian.AppendUint32(p.scratch[:0], uint32(len(reason))), reason...)
	p.scratch = p.encoder.Append(p.scratch, b.Columns, row)
	return p.Add(id[:errorIDBytes], p.scratch, b.Time(row), batch.TakesBack(b.Kind(row)))
}

// Settle visits and removes the errors that remain.
func (p *Pending) Settle(visit func(NetError) error) error {
	return p.Drain(consolidate.BySign, func(e *consolidate.Entry) error {
		end := 4 + int(binary.LittleEndian.Uint32(e.Row))
		for range max(e.Count, -e.Count) {
			if err := visit(NetError{Reason: string(e.Row[4:end]), Row: e.Row[end:], Closes: e.Count < 0, id: e.ID, time: e.Time}); err != nil {
				return err
			}
		}
		return nil
	})
}

// Net emits the dead letter of a retractable error, or the record that closes it. Neither has a source position.
func (w *Writer) Net(e NetError) error {
	prefix := openPrefix
	if e.Closes {
		prefix = closedPrefix
	}
	w.begin(e.Reason)
	w.noPlace()
	w.builder.Column(colKey).AppendBytes(hex.AppendEncode([]byte(prefix), e.id))
	w.builder.Column(colValue).AppendBytes(e.Row)
	w.builder.Column(colDecoded).AppendBool(true)
	return w.end(e.time)
}

// Package deadletter says what a dead letter is and writes them: a record that
// cannot be decoded or that a function refuses, with the reason and the place
// it came from. Dead letters are output like any other and belong to the epoch
// of the record. The package must not know where they are kept.
package deadletter

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/json"
)

// SinkID is the id of the operator that writes a job's dead letters. Where regions
// have one each, the others' ids have the first name of their region behind a dot.
const SinkID = "dead_letters"

// IsSink tells whether an operator is a sink of dead letters.
func IsSink(id string) bool { return id == SinkID || strings.HasPrefix(id, SinkID+".") }

// MaxReasonBytes is where a reason is cut.
const MaxReasonBytes = 4096

// Schema is the schema of dead letters. Topic, partition, sequence and row say
// where the record was read, where that is known. Value is the record as it was
// read if it could not be decoded, else the row as JSON; a decoded one without a
// value was too large for a letter, see Shorten.
var Schema = schema.MustParse("pipeline:utf8,operator:utf8,task:int32,reason:utf8,time:timestamp," +
	"topic:utf8?,partition:int32?,sequence:int64?,row:int32?,key:binary?,value:binary?,decoded:bool")

// The columns of Schema, by number.
const (
	colPipeline = iota
	colOperator
	colTask
	colReason
	colTime
	colTopic
	colPartition
	colSequence
	colRow
	colKey
	colValue
	colDecoded
)

// Writer emits dead letters of one operator.
type Writer struct {
	id      operator.Identity
	output  int
	out     operator.Output
	builder *batch.Builder
	encoder *json.Encoder
	of      *schema.Schema // what encoder was made for
	text    []byte
	time    int64 // of the next dead letter; 0 means now
}

// NewWriter writes to an output of the operator.
func NewWriter(id operator.Identity, output int, out operator.Output) *Writer {
	return &Writer{id: id, output: output, out: out}
}

// At sets the time of the next dead letter, unless it is 0. It returns w.
func (w *Writer) At(time int64) *Writer {
	w.time = time
	return w
}

// Row emits a decoded row that was refused.
func (w *Writer) Row(reason string, b *batch.Batch, row int) error {
	if w.of != b.Schema {
		w.encoder, w.of = json.NewEncoder(b.Schema).KeepNonFinite(), b.Schema
	}
	w.text = w.encoder.Append(w.text[:0], b.Columns, row)
	w.begin(reason)
	if o := b.Origin; o != nil {
		w.place(o.Topic, o.Partition, o.Sequences[row], o.Rows[row])
	} else {
		w.noPlace()
	}
	w.builder.Column(colKey).AppendNull()
	w.builder.Column(colValue).AppendBytes(w.text)
	w.builder.Column(colDecoded).AppendBool(true)
	return w.end(b.Time(row))
}

// Record is a record that could not be decoded.
type Record struct {
	Topic      string // empty: unknown
	Partition  int32
	Sequence   uint64
	Row        int32
	Key, Value []byte // nil: absent
	TimeMicros int64
}

// Raw emits a record as it was read.
func (w *Writer) Raw(reason string, r Record) error {
	w.begin(reason)
	if r.Topic != "" {
		w.place(r.Topic, r.Partition, r.Sequence, r.Row)
	} else {
		w.noPlace()
	}
	for col, value := range map[int][]byte{colKey: r.Key, colValue: r.Value} {
		if value == nil {
			w.builder.Column(col).AppendNull()
		} else {
			w.builder.Column(col).AppendBytes(value)
		}
	}
	w.builder.Column(colDecoded).AppendBool(false)
	return w.end(r.TimeMicros)
}

func (w *Writer) begin(reason string) {
	if w.builder == nil { // most writers are never used
		w.builder = batch.NewBuilder(Schema)
	}
	w.builder.Column(colPipeline).AppendString(w.id.Pipeline)
	w.builder.Column(colOperator).AppendString(w.id.Operator)
	w.builder.Column(colTask).AppendInt32(int32(w.id.Task))
	w.builder.Column(colReason).AppendString(Cut(reason))
	w.builder.Column(colTime).AppendInt64(cmp.Or(w.time, Now()))
	w.time = 0
}

func (w *Writer) place(topic string, partition int32, sequence uint64, row int32) {
	w.builder.Column(colTopic).AppendString(topic)
	w.builder.Column(colPartition).AppendInt32(partition)
	w.builder.Column(colSequence).AppendInt64(int64(sequence))
	w.builder.Column(colRow).AppendInt32(row)
}

func (w *Writer) noPlace() {
	for col := colTopic; col <= colRow; col++ {
		w.builder.Column(col).AppendNull()
	}
}

func (w *Writer) end(eventTime int64) error {
	w.builder.EndRow(eventTime)
	return w.out.Emit(w.output, w.builder.Finish("", 0))
}

// Shorten makes the letter in a row of b anew without its record, which was too
// large for where letters are kept. The caller releases it.
func Shorten(b *batch.Batch, row int) *batch.Batch {
	size := len(b.Columns[colKey].BytesAt(row)) + len(b.Columns[colValue].BytesAt(row))
	short := batch.NewBuilder(Schema)
	for i := range b.Columns {
		switch to := short.Column(i); i {
		case colReason:
			to.AppendString(fmt.Sprintf("%s (the record is omitted from this dead letter because it is too large: %d bytes)", b.Columns[i].StringAt(row), size))
		case colKey:
			if id, _ := ErrorID(b.Columns[i].BytesAt(row), b.Columns[colDecoded].Bool(row)); id != "" {
				to.AppendFrom(&b.Columns[i], row)
			} else {
				to.AppendNull()
			}
		case colValue:
			to.AppendNull()
		case colDecoded:
			to.AppendBool(true)
		default:
			to.AppendFrom(&b.Columns[i], row)
		}
	}
	short.EndRow(b.Time(row))
	return short.Finish("", 0)
}

// Cut makes UTF-8 of a reason, which may quote a guest, and shortens it at a rune's border.
func Cut(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= MaxReasonBytes {
		return s
	}
	n := MaxReasonBytes
	for n > 0 && s[n]&0xc0 == 0x80 {
		n--
	}
	return s[:n] + "…"
}

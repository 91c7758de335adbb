package udf

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

// checkAddress checks that a function with an address is one, and that its outputs
// have room for the caller.
func (r *runner) checkAddress() error {
	f := r.function
	if r.config.Address == "" {
		return nil
	}
	if f.Type != r.config.Address {
		return fmt.Errorf("function %s has type %q, but the expected type is %s", f.Name, f.Type, r.config.Address)
	}
	for i, out := range r.sig.Outputs {
		if want := len(out.Fields) + 2; i >= len(r.ctx.Outputs) || len(r.ctx.Outputs[i].Fields) != want {
			return fmt.Errorf("output %s of function %s must consist of the declared columns plus two columns that identify the caller", f.Outputs[i].Name, f.Name)
		}
	}
	return nil
}

// addCaller puts behind a function's own columns who it is that gave each row: the
// type, and the id that is the key of the row's cause. A guest does not say so itself.
func (r *runner) addCaller(i int, b *batch.Batch, out *frame.Output) {
	s := r.ctx.Outputs[i]
	n := len(b.Columns)
	columns := append(b.Columns, r.constant(r.config.Address, b, out.Rows), r.callerIDs(b, out))
	for c := n; c < n+2; c++ {
		columns[c].Type = &s.Fields[c].Type
	}
	b.Schema = s
	b.SetColumns(columns, out.Rows)
}

// constant is a column with one text in every row.
func (r *runner) constant(text string, b *batch.Batch, rows int) frame.Column {
	c, offsets := textColumn(b, rows, rows*len(text))
	for i := range rows {
		binary.LittleEndian.PutUint32(offsets[4*i+4:], uint32((i+1)*len(text)))
	}
	for at := copy(c.Bytes, text); at > 0 && at < len(c.Bytes); {
		at += copy(c.Bytes[at:], c.Bytes[:at])
	}
	return c
}

// callerIDs is the column of the keys of the rows' causes.
func (r *runner) callerIDs(b *batch.Batch, out *frame.Output) frame.Column {
	ids := &r.call.Keys[0]
	size := 0
	for _, cause := range out.Causes {
		from, to := ids.Span(r.keyRow(cause))
		size += to - from
	}
	c, offsets := textColumn(b, out.Rows, size)
	at := 0
	for i, cause := range out.Causes {
		at += copy(c.Bytes[at:], ids.BytesAt(r.keyRow(cause)))
		binary.LittleEndian.PutUint32(offsets[4*i+4:], uint32(at))
	}
	return c
}

// keyRow is the row of the call's keys that has the key of a cause.
func (r *runner) keyRow(cause uint32) int {
	slot := int(r.call.Slot(int(cause)))
	if r.call.KeySelection != nil {
		return int(r.call.KeySelection[slot])
	}
	return slot
}

// textColumn is a column of texts to be written, in memory that the batch keeps.
func textColumn(b *batch.Batch, rows, size int) (c frame.Column, offsets []byte) {
	head := (4*(rows+1) + 7) &^ 7
	buf := batch.NewBuffer(head + size)
	b.Keep(buf)
	offsets = buf.Bytes[:4*(rows+1)]
	binary.LittleEndian.PutUint32(offsets, 0)
	return frame.Column{Length: rows, Values: offsets, Bytes: buf.Bytes[head:]}, offsets
}

// answerRefusal tells a caller through the API that its message was refused, and why.
// It would wait for nothing otherwise. Like the dead letter, the answer belongs to the
// message's epoch.
func (r *runner) answerRefusal(reason string, b *batch.Batch, row int) error {
	kind, call := &b.Columns[functions.MessageCallerType], &b.Columns[functions.MessageCallerID]
	if kind.Null(row) || string(kind.BytesAt(row)) != functions.CallType {
		return nil
	}
	from := functions.Address{Type: r.config.Address, ID: b.Columns[functions.MessageID].StringAt(row)}
	to := functions.Address{Type: functions.CallType, ID: call.StringAt(row)}
	return r.send(from, to, functions.RefusalTypename, []byte(deadletter.Cut(reason)), b.Time(row))
}

// send emits a message on behalf of the function.
func (r *runner) send(from, to functions.Address, typename string, value []byte, time int64) error {
	b := batch.NewBuilder(functions.Sent)
	b.Column(functions.SentType).AppendString(to.Type)
	b.Column(functions.SentID).AppendString(to.ID)
	b.Column(functions.SentTypename).AppendString(typename)
	b.Column(functions.SentValue).AppendBytes(value)
	b.Column(functions.SentOp).AppendInt8(functions.OpSend)
	b.Column(functions.SentDelayMs).AppendInt64(0)
	b.Column(functions.SentToken).AppendNull()
	b.Column(functions.SentCallerType).AppendString(from.Type)
	b.Column(functions.SentCallerID).AppendString(from.ID)
	b.EndRow(time)
	return r.ctx.Output.Emit(0, b.Finish("", 0))
}

// addressOf is whom a message was for.
func (r *runner) addressOf(b *batch.Batch, row int) string {
	return functions.Address{Type: r.config.Address, ID: b.Columns[functions.MessageID].StringAt(row)}.String()
}

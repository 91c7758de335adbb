package outbox

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
)

// Limits of delayed messages.
const (
	// MaxDelayMs is ten years.
	MaxDelayMs = 10 * 366 * 24 * 3600 * 1000
	// MaxAtOnce is how many messages of one sender may be due at one microsecond.
	MaxAtOnce = math.MaxUint16
	// firingsPerStep is how many senders' messages are taken at once.
	firingsPerStep = 1024
	// firstPage and lastPage are how many of one sender are: mostly one is due.
	firstPage = 2
	lastPage  = 64
)

// A delayed message stands under its sender's key, as
//
//	due time (8 bytes, big-endian, of microseconds) | number (2 bytes, big-endian)
//
// where the number tells those of one time apart, in order. A timer stands for
// each time. The value is a delayed.
const subBytes = 10

type placed struct {
	slot   state.Slot
	due    int64
	number int
}

// postpone keeps messages for later and drops those that are cancelled, in order.
func (o *Operator) postpone(b *batch.Batch, rows []int32) error {
	if len(rows) == 0 {
		return nil
	}
	v := b.Retain().View()
	defer v.Release()
	copy(v.Select(len(rows)), rows)
	if err := o.keyer.Encode(v); err != nil {
		return err
	}
	o.slots = o.ctx.State.Resolve(state.Keys{Bytes: o.keyer.Bytes, Offsets: o.keyer.Offsets}, o.keyer.Hashes, o.slots[:0])
	o.last = placed{} // slots of the last batch may be other keys' by now
	ops, delays := b.Columns[functions.SentOp].Int8s(), b.Columns[functions.SentDelayMs].Int64s()
	tokens := &b.Columns[functions.SentToken]
	now := o.ctx.Clock()
	for i, row := range rows {
		row := int(row)
		var token []byte
		if !tokens.Null(row) {
			token = tokens.BytesAt(row)
		}
		var err error
		switch {
		case len(token) > functions.MaxTokenBytes:
			err = fmt.Errorf("the cancellation token is %d bytes long, but the limit is %d", len(token), functions.MaxTokenBytes)
		case ops[row] == functions.OpCancel && len(token) == 0:
			err = errors.New("canceling a delayed message requires a cancellation token")
		case ops[row] == functions.OpCancel:
			err = o.cancel(o.slots[i], token)
		case delays[row] > MaxDelayMs:
			err = fmt.Errorf("the delay is %d ms, but the limit is %d ms (ten years)", delays[row], int64(MaxDelayMs))
		default:
			err = o.keep(b, row, o.slots[i], now+max(delays[row], 0)*1000, token)
		}
		if err == nil {
			continue
		}
		if err := o.refuse(b, row, err); err != nil {
			return err
		}
	}
	return nil
}

// keep stores a message, in place of an earlier one of the same token.
func (o *Operator) keep(b *batch.Batch, row int, slot state.Slot, due int64, token []byte) error {
	if len(token) > 0 {
		if err := o.cancel(slot, token); err != nil {
			return err
		}
	}
	bytesOf := func(col int) []byte {
		if c := &b.Columns[col]; c.Null(row) {
			return nil
		} else if v := c.BytesAt(row); v != nil {
			return v
		}
		return []byte{} // an empty value is one; a column of nothing else has no bytes at all
	}
	d := delayed{
		Type: bytesOf(functions.SentType), ID: bytesOf(functions.SentID), Typename: bytesOf(functions.SentTypename),
		Value: bytesOf(functions.SentValue), Token: token,
		CallerType: bytesOf(functions.SentCallerType), CallerID: bytesOf(functions.SentCallerID),
	}
	number, err := o.number(slot, due)
	if err != nil {
		return err
	}
	var sub [subBytes]byte
	putSub(&sub, due, number)
	key, _ := o.ctx.State.Key(slot)
	o.scratch = d.append(o.scratch[:0], senderOf(key))
	if err := o.ctx.State.PutEntry(slot, stateDelayed, sub[:], o.scratch); err != nil {
		return err
	}
	if len(token) > 0 {
		if err := o.ctx.State.PutEntry(slot, stateTokens, token, sub[:]); err != nil {
			return err
		}
	}
	o.ctx.State.SetTimer(slot, state.Timer{Kind: state.ProcessingTime, Time: due})
	return nil
}

// number finds a free place behind those of the same time. Numbers are given one
// after the other, so the first free one is found by doubling and halving.
func (o *Operator) number(slot state.Slot, due int64) (int, error) {
	taken := func(n int) bool {
		var sub [subBytes]byte
		putSub(&sub, due, n)
		_, found := o.ctx.State.GetEntry(slot, stateDelayed, sub[:])
		return found
	}
	if o.last.number > 0 && o.last.slot == slot && o.last.due == due {
		if n := o.last.number; n <= MaxAtOnce && !taken(n) {
			o.last.number++
			return n, nil
		}
	}
	low, high := -1, 0 // low is taken, high is free
	for taken(high) {
		if low = high; low >= MaxAtOnce {
			return 0, fmt.Errorf("more than %d delayed messages from one sender are due at the same time: spread them over time", MaxAtOnce)
		}
		high = min(2*high+1, MaxAtOnce)
	}
	for high-low > 1 {
		if mid := (low + high) / 2; taken(mid) {
			low = mid
		} else {
			high = mid
		}
	}
	o.last = placed{slot: slot, due: due, number: high + 1}
	return high, nil
}

// cancel drops the message of a token. One that has been sent is no longer there.
func (o *Operator) cancel(slot state.Slot, token []byte) error {
	sub, found := o.ctx.State.GetEntry(slot, stateTokens, token)
	if !found {
		return nil
	}
	if len(sub) != subBytes {
		return fmt.Errorf("token %q: %w", token, ErrDamaged)
	}
	var at [subBytes]byte
	copy(at[:], sub)
	due := dueOf(at[:])
	o.ctx.State.DeleteEntry(slot, stateTokens, token)
	o.ctx.State.DeleteEntry(slot, stateDelayed, at[:])
	o.last = placed{}
	var before [subBytes]byte
	putSub(&before, due-1, MaxAtOnce)
	for key := range o.ctx.State.Scan(slot, stateDelayed, before[:]) {
		if dueOf(key) == due {
			return nil // another one of the same moment
		}
		break
	}
	o.ctx.State.DeleteTimer(slot, state.Timer{Kind: state.ProcessingTime, Time: due})
	return nil
}

// Timers sends what is due. What has piled up while nothing ran goes out only as
// fast as it is taken.
func (o *Operator) Timers(clockMicros int64) error {
	for !o.ctx.Crowded() {
		if next, ok := o.ctx.State.NextTimer(state.ProcessingTime); !ok || next > clockMicros {
			return nil
		}
		o.due = o.ctx.State.Due(state.ProcessingTime, clockMicros, firingsPerStep, o.due[:0])
		if len(o.due) == 0 {
			return nil
		}
		for _, f := range o.due {
			if err := o.fire(f, clockMicros); err != nil {
				return err
			}
		}
		if o.outgoing.Len() > 0 {
			if err := o.ctx.Output.Emit(0, o.outgoing.Finish("", 0)); err != nil {
				return err
			}
		}
		if o.outgoingReplies.Len() > 0 {
			if err := o.ctx.Output.Emit(o.replies, o.outgoingReplies.Finish("", 0)); err != nil {
				return err
			}
		}
	}
	return nil
}

// sentOne is a delayed message that has been sent and is to be dropped.
type sentOne struct {
	sub   [subBytes]byte
	token int // where its token ends in Operator.tokens, behind that of the one before
}

// fire takes all messages of one sender and moment.
func (o *Operator) fire(f state.Firing, clockMicros int64) error {
	due := f.Timer.Time
	var after [subBytes]byte
	putSub(&after, due-1, MaxAtOnce)
	for limit := firstPage; ; limit = min(4*limit, lastPage) {
		o.page = state.ScanPage(o.ctx.State, f.Slot, stateDelayed, after[:], limit, o.page[:0])
		o.gone, o.tokens = o.gone[:0], o.tokens[:0]
		key, _ := o.ctx.State.Key(f.Slot)
		from := senderOf(key)
		var d delayed
		for _, e := range o.page {
			if len(e.Key) != subBytes || dueOf(e.Key) != due {
				break
			}
			if err := d.read(e.Value, from); err != nil {
				return err
			}
			o.out(&d, o.timestamp(&d, due, clockMicros))
			o.tokens = append(o.tokens, d.Token...)
			o.gone = append(o.gone, sentOne{[subBytes]byte(e.Key), len(o.tokens)})
		}
		// The page's views end with the first write.
		begin := 0
		for i := range o.gone {
			g := &o.gone[i]
			o.ctx.State.DeleteEntry(f.Slot, stateDelayed, g.sub[:])
			if g.token > begin {
				o.ctx.State.DeleteEntry(f.Slot, stateTokens, o.tokens[begin:g.token])
			}
			begin = g.token
		}
		if len(o.gone) < limit {
			return nil
		}
	}
}

// WorkflowRunner is an operator before the outbox that can run a workflow.
type WorkflowRunner interface {
	IsWorkflow(functionType []byte) bool
}

// timestamp returns the time of a delayed message. A workflow compares that time with its timeouts, so downtime must not
// change it.
func (o *Operator) timestamp(d *delayed, due, now int64) int64 {
	for _, up := range o.ctx.Upstream {
		if f, ok := up.(WorkflowRunner); ok && f.IsWorkflow(d.Type) {
			return due
		}
	}
	return now
}

func (o *Operator) out(d *delayed, at int64) {
	to := o.outgoing
	if string(d.Type) == functions.CallType && !readdress(d) {
		to = o.outgoingReplies
	}
	to.Column(functions.MessageType).AppendBytes(d.Type)
	to.Column(functions.MessageID).AppendBytes(d.ID)
	to.Column(functions.MessageCallerType).AppendBytes(d.CallerType)
	to.Column(functions.MessageCallerID).AppendBytes(d.CallerID)
	to.Column(functions.MessageTypename).AppendBytes(d.Typename)
	if d.Value == nil {
		to.Column(functions.MessageValue).AppendNull()
	} else {
		to.Column(functions.MessageValue).AppendBytes(d.Value)
	}
	to.EndRow(at)
}

func putSub(sub *[subBytes]byte, due int64, number int) {
	binary.BigEndian.PutUint64(sub[:], uint64(due))
	binary.BigEndian.PutUint16(sub[8:], uint16(number))
}

func dueOf(sub []byte) int64 { return int64(binary.BigEndian.Uint64(sub)) }

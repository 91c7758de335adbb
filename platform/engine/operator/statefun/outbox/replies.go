package outbox

import (
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

func isWorkflowCall(typ, id []byte) bool {
	_, ok := functions.ParseWorkflowCall(string(id))
	return ok && string(typ) == functions.CallType
}

// readdress turns the reply to a workflow's call into a message to that workflow. It returns false for any other reply.
func readdress(m *delayed) bool {
	call, ok := functions.ParseWorkflowCall(string(m.ID))
	if ok {
		reply := functions.Reply{Call: string(m.ID), Typename: string(m.Typename), Value: m.Value}
		m.Type, m.ID = []byte(call.Caller.Type), []byte(call.Caller.ID)
		m.Typename, m.Value = []byte(functions.WorkflowReplyTypename), reply.Append(nil)
	}
	return ok
}

// forwardReplies emits the rows in o.reply. Replies to workflows take the feedback edge, and the others go to the API.
// pick lists the batch's columns in the order of functions.Message.
func (o *Operator) forwardReplies(b *batch.Batch, pick []int) error {
	o.reply = slices.DeleteFunc(o.reply, func(row int32) bool {
		field := func(column int) []byte { return b.Columns[pick[column]].BytesAt(int(row)) }
		m := delayed{Type: field(functions.MessageType), ID: field(functions.MessageID)}
		if !isWorkflowCall(m.Type, m.ID) {
			return false
		}
		m.CallerType, m.CallerID = field(functions.MessageCallerType), field(functions.MessageCallerID)
		if m.Typename = field(functions.MessageTypename); !b.Columns[pick[functions.MessageValue]].Null(int(row)) {
			m.Value = field(functions.MessageValue)
		}
		o.out(&m, b.Time(int(row)))
		return true
	})
	if o.outgoing.Len() > 0 {
		if err := o.ctx.Output.Emit(0, o.outgoing.Finish("", 0)); err != nil {
			return err
		}
	}
	return o.forward(o.replies, b, o.reply, pick)
}

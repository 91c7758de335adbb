package outbox

import (
	"fmt"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

// Headers of a record that a function gives to the outside.
const (
	// TypenameHeader names the type of its value, unless that is plain JSON or bytes.
	TypenameHeader = "Weir-Typename"
	// TopicHeader is the topic that the function named, where the egress leads to
	// another one.
	TopicHeader = "Weir-Topic"
)

// egresses makes records of what functions give to the outside.
func (o *Operator) egresses(b *batch.Batch) error {
	o.ctx.Witness.Given(b)
	names, typenames := &b.Columns[functions.EgressName], &b.Columns[functions.EgressTypename]
	now := o.ctx.Clock()
	for i := range b.Len() {
		row := b.Row(i)
		output, topic, err := o.egressOf(names.BytesAt(row))
		if err != nil {
			if err := o.refuse(b, row, err); err != nil {
				return err
			}
			continue
		}
		r := o.rows[output]
		for c, from := range [...]int{functions.EgressKey, functions.EgressValue} {
			if col := &b.Columns[from]; col.Null(row) {
				r.Column(c).AppendNull()
			} else {
				r.Column(c).AppendBytes(col.BytesAt(row))
			}
		}
		r.Column(2).AppendInt64(now)
		appendHeaders(r.Column(3), typenames.BytesAt(row), topic)
		r.EndRow(now)
	}
	for output, r := range o.rows {
		if r != nil && r.Len() > 0 {
			if err := o.ctx.Output.Emit(output, r.Finish("", 0)); err != nil {
				return err
			}
		}
	}
	return nil
}

// egressOf finds the output of an egress, and the topic that the record names if it
// has none of its own.
func (o *Operator) egressOf(name []byte) (output int, topic string, err error) {
	if output, ok := o.egress[string(name)]; ok {
		return output, "", nil
	}
	egress, topic := functions.CutEgress(string(name))
	output, ok := o.egress[egress]
	switch {
	case ok && topic != "":
		return output, topic, functions.CheckNamedTopic(topic)
	case ok || topic == "":
		return output, "", fmt.Errorf("the application has no egress %q", name)
	}
	return output, "", fmt.Errorf("the application has no egress %q, and no egress is declared for topic %q", egress, topic)
}

func appendHeaders(to *frame.ColumnBuilder, typename []byte, topic string) {
	plain := false
	switch string(typename) {
	case functions.JSONTypename, functions.BytesTypename, "":
		plain = true
	}
	if plain && topic == "" {
		to.AppendNull()
		return
	}
	to.AppendMap()
	if !plain {
		to.AppendEntry()
		to.MapKey().AppendString(TypenameHeader)
		to.MapValue().AppendBytes(typename)
	}
	if topic != "" {
		to.AppendEntry()
		to.MapKey().AppendString(TopicHeader)
		to.MapValue().AppendString(topic)
	}
}

package local

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/functions"
)

// Names of what stands for the API of a pipeline with functions.
const (
	messagesInput = planner.FunctionsStage // its lines are messages to addresses
	answersSink   = "answers"
)

// input is something that takes lines: a source, or an ingress of functions.
type input struct {
	name, id string
	own      bool // its connector brings the rows, unless lines are given
}

func (p *project) inputs() (all []input) {
	for _, s := range p.file.Sources {
		all = append(all, input{s.Name.Value, s.Name.Value, s.Topic.Value == ""})
	}
	if f := p.file.Functions; f != nil {
		for _, in := range f.Ingress {
			if in.Input.Value == "" {
				all = append(all, input{in.Name.Value, planner.IngressID(in.Name.Value), in.Topic.Value == ""})
			}
		}
	}
	return all
}

// errLine says that a line cannot be what it is to be. It is the mistake of who
// wrote the line, and no dead letter.
var errLine = errors.New("invalid line")

// addressed says whether a line is a message to an address.
func addressed(line []byte) bool {
	s, err := readSaid(line)
	return err == nil && s.to.Type != "" || errors.Is(err, functions.ErrAddress)
}

// recordLines reads records of an ingress from lines.
type recordLines struct {
	format.Decoder
	clock func() int64 // a record has the time at which it is read
}

func (d recordLines) Decode(b *batch.Builder, rec *format.Record) error {
	s, err := readSaid(rec.Value)
	if err == nil && s.to.Type != "" {
		err = fmt.Errorf("%s and %s can be used only with the %s input, not with an ingress", sendField, callField, messagesInput)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errLine, err)
	}
	return d.Decoder.Decode(b, &format.Record{Key: s.key, Value: s.value, TimeMicros: d.clock()})
}

// messageLines reads messages to functions from lines.
type messageLines struct{ calls int }

func (d *messageLines) Decode(b *batch.Builder, rec *format.Record) error {
	s, err := readSaid(rec.Value)
	if err == nil && s.to.Type == "" {
		err = fmt.Errorf("a message has no address; set %q or %q to NAMESPACE/NAME/ID", sendField, callField)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errLine, err)
	}
	b.Column(functions.MessageType).AppendString(s.to.Type)
	b.Column(functions.MessageID).AppendString(s.to.ID)
	if s.call {
		d.calls++
		id := functions.CallID{Way: functions.AtOnce, Gateway: "0", Call: strconv.FormatInt(int64(d.calls), 16)}
		b.Column(functions.MessageCallerType).AppendString(functions.CallType)
		b.Column(functions.MessageCallerID).AppendString(id.String())
	} else {
		b.Column(functions.MessageCallerType).AppendNull()
		b.Column(functions.MessageCallerID).AppendNull()
	}
	if s.typename == "" {
		s.typename = functions.JSONTypename
	}
	b.Column(functions.MessageTypename).AppendString(s.typename)
	if s.value == nil {
		b.Column(functions.MessageValue).AppendNull()
	} else {
		b.Column(functions.MessageValue).AppendBytes(s.value)
	}
	return nil
}

// answerLines writes answers to calls.
type answerLines struct{}

func (answerLines) Append(dst []byte, cols []frame.Column, row int) []byte {
	from := functions.Address{Type: cols[functions.MessageCallerType].StringAt(row), ID: cols[functions.MessageCallerID].StringAt(row)}
	s := said{typename: cols[functions.MessageTypename].StringAt(row), value: bytesOr(&cols[functions.MessageValue], row)}
	return s.append(dst, from.String())
}

// egressLines writes records of an egress with their keys: the columns are those of schema.Raw.
type egressLines struct{}

func (egressLines) Append(dst []byte, cols []frame.Column, row int) []byte {
	s := said{key: bytesOr(&cols[0], row), value: bytesOr(&cols[1], row)}
	if headers := &cols[3]; !headers.Null(row) {
		entries := headers.Children[0].Children
		for i, to := headers.Span(row); i < to; i++ {
			if entries[0].StringAt(i) == outbox.TypenameHeader {
				s.typename = entries[1].StringAt(i)
			}
		}
	}
	return s.append(dst, "")
}

// bytesOr is a column's value; nil for null.
func bytesOr(c *frame.Column, row int) []byte {
	switch b := c.BytesAt(row); {
	case c.Null(row):
		return nil
	case b == nil:
		return []byte{}
	default:
		return b
	}
}

// sinkName is a sink's name in the file; empty for dead letters.
func sinkName(id string) string {
	switch {
	case planner.IsDeadLetters(id):
		return ""
	case id == planner.RepliesID:
		return answersSink
	case strings.HasPrefix(id, planner.EgressPrefix):
		return strings.TrimPrefix(id, planner.EgressPrefix)
	}
	return strings.TrimPrefix(id, sinkPrefix)
}

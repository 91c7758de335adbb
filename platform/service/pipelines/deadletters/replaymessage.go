package deadletters

import (
	"encoding/json"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// refusedMessage is a message that a function refused, as its dead letter holds it:
// a row of functions.Message as JSON. It came from no topic that records could be
// published to, but the pipeline's own topic of messages leads it to its address again.
type refusedMessage struct {
	Type       string  `json:"type"`
	ID         string  `json:"id"`
	CallerType *string `json:"caller_type"`
	CallerID   *string `json:"caller_id"`
	Typename   *string `json:"typename"`
	Value      *[]byte `json:"value"`
}

// messageOf reads the message of a letter; nil: it holds something else.
func messageOf(l *letter) *refusedMessage {
	if l.topic != "" || !l.decoded {
		return nil
	}
	// What a function sends has more columns. It is refused because it cannot be sent.
	var columns map[string]json.RawMessage
	if json.Unmarshal(l.value, &columns) != nil || len(columns) > len(functions.Message.Fields) {
		return nil
	}
	m := &refusedMessage{}
	if json.Unmarshal(l.value, m) != nil || m.Typename == nil || (functions.Address{Type: m.Type, ID: m.ID}).Check() != nil {
		return nil
	}
	return m
}

func (m *refusedMessage) appendTo(rows *batch.Builder) {
	rows.Column(functions.MessageType).AppendString(m.Type)
	rows.Column(functions.MessageID).AppendString(m.ID)
	for col, text := range map[int]*string{functions.MessageCallerType: m.CallerType, functions.MessageCallerID: m.CallerID, functions.MessageTypename: m.Typename} {
		if text == nil {
			rows.Column(col).AppendNull()
		} else {
			rows.Column(col).AppendString(*text)
		}
	}
	if m.Value == nil {
		rows.Column(functions.MessageValue).AppendNull()
	} else {
		rows.Column(functions.MessageValue).AppendBytes(*m.Value)
	}
}

// messagesTopic is where messages to a pipeline's functions come in; empty: it has none.
func (s *Service) messagesTopic(p *catalog.Pipeline) string {
	name := planner.MessagesTopic(p.Name)
	if t, ok := s.Catalog().Topic(p.Namespace, name); ok && t.System == topics.SystemMessages {
		return name
	}
	return ""
}

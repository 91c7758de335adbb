package local

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/record/functions"
)

// Fields of a line that are not its value's own. A value that is no JSON object
// stands under a name that says how.
const (
	keyField      = "@key"
	sendField     = "@send"
	callField     = "@call"
	cancelField   = "@cancel"
	typenameField = "@typename"
	valueField    = "@value"
	textField     = "@text"
	base64Field   = "@base64"
	fromField     = "@from"
)

// said is a record of an ingress, or a message, as a line of JSON says it: fields
// that begin with @ tell of it, and the others are its value.
type said struct {
	to       functions.Address // of a message
	call     bool              // who sent the message waits for an answer
	cancel   bool              // it cancels a workflow
	key      []byte            // of a record; nil: it has none
	typename string            // of a message
	value    []byte            // nil: it has none
}

var errTwice = errors.New("the line has more than one value: plain fields, @value, @text and @base64 are mutually exclusive")

// readSaid reads a line. One without fields of ours is a value as it stands.
func readSaid(line []byte) (s said, err error) {
	d := json.NewDecoder(bytes.NewReader(line))
	if first, err := d.Token(); err != nil || first != json.Delim('{') || !bytes.Contains(line, []byte(`"@`)) {
		return said{value: line}, nil //nolint:nilerr // whoever takes the value judges it
	}
	var rest []byte
	given := 0
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return s, err
		}
		var raw json.RawMessage
		if err := d.Decode(&raw); err != nil {
			return s, err
		}
		field := name.(string)
		switch field {
		case valueField, textField, base64Field:
			given++
		}
		known, err := s.field(field, raw)
		if err != nil {
			return s, fmt.Errorf("%s: %w", field, err)
		}
		if !known {
			n, _ := json.Marshal(field) // a text is always written
			rest = append(append(append(append(rest, ','), n...), ':'), raw...)
		}
	}
	if given > 1 || given == 1 && rest != nil {
		return s, errTwice
	}
	if given == 0 {
		s.value = append(append([]byte{'{'}, bytes.TrimPrefix(rest, []byte{','})...), '}')
	}
	if s.cancel {
		s.typename, s.value = functions.ControlTypename, []byte(functions.CancelCommand)
	}
	return s, nil
}

// field takes one of ours; false for one of the value's.
func (s *said) field(name string, raw json.RawMessage) (known bool, err error) {
	text := func(to *string) error { return json.Unmarshal(raw, to) }
	var t string
	switch name {
	case keyField:
		err = text(&t)
		s.key = []byte(t)
	case sendField, callField, cancelField:
		s.call, s.cancel = name == callField, name == cancelField
		if err = text(&t); err == nil {
			s.to, err = functions.ParseAddress(t)
		}
	case typenameField:
		err = text(&s.typename)
	case valueField:
		if s.value = raw; string(raw) == "null" {
			s.value = nil
		}
	case textField:
		err = text(&t)
		s.value = []byte(t)
	case base64Field:
		if err = text(&t); err == nil {
			s.value, err = base64.StdEncoding.DecodeString(t)
		}
	default:
		return len(name) > 0 && name[0] == '@', nil // others of the case's own, such as the input's name
	}
	return true, err
}

// append writes what readSaid reads: an object with fields of ours before its own.
func (s *said) append(dst []byte, from string) []byte {
	dst = append(dst, '{')
	begin := len(dst)
	add := func(name string, value []byte) {
		if len(dst) > begin {
			dst = append(dst, ',')
		}
		dst = append(append(append(append(dst, '"'), name...), '"', ':'), value...)
	}
	text := func(v string) []byte {
		b, _ := json.Marshal(v) // a text is always written
		return b
	}
	if from != "" {
		add(fromField, text(from))
	}
	if s.key != nil {
		add(keyField, text(string(s.key)))
	}
	switch s.typename {
	case "", functions.JSONTypename, functions.BytesTypename:
	default:
		add(typenameField, text(s.typename))
	}
	var compact bytes.Buffer
	switch {
	case s.value == nil:
		add(valueField, []byte("null"))
	case json.Compact(&compact, s.value) == nil && s.typename != functions.TextTypename: // text can look like JSON
		if v := compact.Bytes(); v[0] != '{' || bytes.Contains(v, []byte(`"@`)) || bytes.Contains(v, []byte(`"\u0040`)) {
			add(valueField, v)
		} else if len(v) > 2 {
			if len(dst) > begin {
				dst = append(dst, ',')
			}
			return append(dst, v[1:]...)
		}
	case utf8.Valid(s.value):
		add(textField, text(string(s.value)))
	default:
		add(base64Field, text(base64.StdEncoding.EncodeToString(s.value)))
	}
	return append(dst, '}')
}

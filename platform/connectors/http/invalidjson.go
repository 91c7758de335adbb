package http

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/weirstream/weir/platform/record/format/textfile"
)

// splitInvalidArray returns the items of a complete array with an invalid item, such as an object that contains NaN. For
// any other text, it returns nil.
func splitInvalidArray(body []byte) (items []json.RawMessage) {
	r, err := textfile.New(bytes.NewReader(body), textfile.Options{Format: "json"})
	if err != nil || body[0] != '[' || body[len(body)-1] != ']' {
		return nil
	}
	for {
		item, err := r.Next()
		if errors.Is(err, io.EOF) {
			return items
		}
		if err != nil || item.Err != nil || !r.Listed() {
			return nil
		}
		items = append(items, bytes.Clone(item.Value))
	}
}

// invalidMember returns the array or object in a member of an invalid JSON object, or nil. It relies only on quotes and
// brackets, so that an invalid item does not hide the other items.
func invalidMember(object []byte, name string) []byte {
	var last []byte // the last string, which is the member's name where a value starts
	depth, from := 0, 0
	for i := 0; i < len(object) && object[0] == '{'; i++ {
		switch object[i] {
		case '"':
			start := i
			for i++; i < len(object) && object[i] != '"'; i++ {
				if object[i] == '\\' {
					i++
				}
			}
			last = object[start:min(i+1, len(object))]
		case '{', '[':
			var member string
			if depth++; depth == 2 && json.Unmarshal(last, &member) == nil && member == name {
				from = i
			}
		case '}', ']':
			if depth--; depth == 1 && from > 0 {
				return object[from : i+1]
			}
		}
	}
	return nil
}

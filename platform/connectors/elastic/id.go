package elastic

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// maxID is the maximum length of a document ID.
const maxID = 512

// identity builds a document ID by joining the key columns, as strings, with a delimiter. In a composite key, a delimiter
// within a value is escaped with a backslash, so that different keys have different IDs.
type identity struct {
	columns []int
	names   []string
	between string
	room    []byte
}

func (k *identity) of(columns []frame.Column, row int) ([]byte, error) {
	k.room = k.room[:0]
	for i, at := range k.columns {
		c := &columns[at]
		if c.Null(row) {
			return nil, fmt.Errorf("key column %s is NULL", k.names[i])
		}
		if i > 0 {
			k.room = append(k.room, k.between...)
		}
		from := len(k.room)
		k.room = scalar.AppendKeyText(k.room, c, row)
		if !utf8.Valid(k.room[from:]) {
			return nil, fmt.Errorf("key column %s is not valid UTF-8, which a document ID requires; encode binary keys with TO_BASE64", k.names[i])
		}
		if text := k.room[from:]; len(k.columns) > 1 && (bytes.Contains(text, []byte(k.between)) || bytes.IndexByte(text, '\\') >= 0) {
			text = bytes.ReplaceAll(text, []byte{'\\'}, []byte(`\\`))
			k.room = append(k.room[:from], bytes.ReplaceAll(text, []byte(k.between), []byte(`\`+k.between))...)
		}
	}
	switch {
	case len(k.room) == 0:
		return nil, fmt.Errorf("key column %s is empty, but a document ID must not be empty", k.names[0])
	case len(k.room) > maxID:
		return nil, fmt.Errorf("the key is %d bytes long, but a document ID is limited to %d", len(k.room), maxID)
	}
	return k.room, nil
}

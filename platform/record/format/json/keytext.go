package json

import (
	"bytes"
	"encoding/json"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
)

// KeyText formats canonical key bytes as JSON: a single value, or an array for several columns.
func KeyText(s *schema.Schema, encoded []byte) (string, error) {
	b := frame.NewBuilder(s)
	if err := key.Decode(encoded, b); err != nil {
		return "", err
	}
	record := NewEncoder(s).Append(nil, b.Columns(), 0)
	var values map[string]json.RawMessage
	if err := json.Unmarshal(record, &values); err != nil {
		return "", err
	}
	if s.Len() == 1 {
		return string(values[s.Fields[0].Name]), nil
	}
	out := []byte{'['}
	for i := range s.Fields {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(out, bytes.TrimSpace(values[s.Fields[i].Name])...)
	}
	return string(append(out, ']')), nil
}

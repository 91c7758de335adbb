package changejson

import (
	"bytes"
	stdjson "encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

// placeholders are the JSON forms of changerow.Placeholder: a string, base64 bytes, and a string array.
var placeholders = []string{`"` + changerow.Placeholder + `"`, `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`, `["` + changerow.Placeholder + `"]`}

// debeziumUpdate appends an update, with the values of the before image in place of TOAST placeholders. In a
// table with a key, the remaining placeholders are resolved downstream from the previous row of the key.
func (d *Decoder) debeziumUpdate(b *batch.Builder, was, is []byte) error {
	if was == nil || !bytes.Contains(is, []byte(placeholders[0])) && !bytes.Contains(is, []byte(placeholders[1])) {
		return d.update(b, was, is)
	}
	var old, row map[string]stdjson.RawMessage
	if stdjson.Unmarshal(was, &old) != nil || stdjson.Unmarshal(is, &row) != nil {
		return d.update(b, was, is) // reports the error
	}
	for _, f := range b.Schema().Fields {
		if !slices.Contains(placeholders, string(row[f.Name])) {
			continue
		}
		// Without REPLICA IDENTITY FULL, a before image has null in the columns that were not logged.
		if value := old[f.Name]; value != nil && string(value) != "null" && !slices.Contains(placeholders, string(value)) {
			row[f.Name] = value
		} else if d.key == nil {
			return &format.Error{Column: f.Name, Reason: changerow.UnavailableReason}
		}
	}
	var whole bytes.Buffer
	encoder := stdjson.NewEncoder(&whole)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(row); err != nil {
		return refuse("invalid row: %v", err)
	}
	return d.update(b, was, whole.Bytes())
}

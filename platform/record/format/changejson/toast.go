package changejson

import (
	"bytes"
	stdjson "encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

// quotedPlaceholder can occur in a column of any type, in which case the row cannot be decoded.
const quotedPlaceholder = `"` + changerow.Placeholder + `"`

// debeziumUpdate appends an update, with the values of the before image in place of TOAST placeholders. In a
// table with a key, the remaining placeholders are resolved downstream from the previous row of the key.
func (d *Decoder) debeziumUpdate(b *batch.Builder, was, is []byte) error {
	err := d.update(b, was, is)
	if was == nil {
		return err
	}
	var unavailable []int
	for _, i := range d.toastable {
		if err == nil && changerow.Unavailable(b.Rows.View(i), b.Column(i).Len()-1) {
			unavailable = append(unavailable, i)
		}
	}
	if err == nil && unavailable == nil {
		return nil
	}
	completed, err := d.complete(was, is, unavailable)
	if err != nil {
		return err
	}
	b.Cancel()
	d.kinds = d.kinds[:0]
	return d.update(b, was, completed)
}

// complete returns an after image with the before image's values in the unavailable columns.
func (d *Decoder) complete(was, is []byte, unavailable []int) ([]byte, error) {
	var old, row map[string]stdjson.RawMessage
	if valid := stdjson.Unmarshal(was, &old) == nil && stdjson.Unmarshal(is, &row) == nil; !valid {
		return is, nil // the decoder reports the error
	}
	changed := false
	for i, f := range d.logical.row.Fields {
		if !slices.Contains(unavailable, i) && string(row[f.Name]) != quotedPlaceholder {
			continue
		}
		// Without REPLICA IDENTITY FULL, a before image has null in the columns that were not logged.
		if value := old[f.Name]; value != nil && string(value) != "null" && !bytes.Equal(value, row[f.Name]) {
			row[f.Name], changed = value, true
		} else if d.key == nil {
			return nil, &format.Error{Column: f.Name, Reason: changerow.UnavailableReason}
		}
	}
	if !changed {
		return is, nil
	}
	var whole bytes.Buffer
	encoder := stdjson.NewEncoder(&whole)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(row); err != nil {
		return nil, refuse("invalid row: %v", err)
	}
	return whole.Bytes(), nil
}

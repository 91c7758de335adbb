package cli

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/record/format/json"
)

// maxListedFields limits the fields that the hint for a missing key field lists.
const maxListedFields = 20

// missingKeyError means that a record, or the header of a CSV file, has no field with the name that --key specifies.
type missingKeyError struct {
	field  string
	fields []string // those that it has
}

func (e *missingKeyError) Error() string { return fmt.Sprintf("key field %q not found", e.field) }

func (e *missingKeyError) hint() string {
	if near := nearest.DidYouMean(e.field, e.fields); near != "" {
		return oneLine(near)
	}
	if len(e.fields) == 0 {
		return "omit --key to publish the records without keys"
	}
	list := strings.Join(e.fields[:min(len(e.fields), maxListedFields)], ", ")
	if len(e.fields) > maxListedFields {
		list += ", …"
	}
	return "set --key to a field that every record has, or omit it; this record has " + oneLine(list)
}

// checkNullKey returns an error unless the key field of a JSON record, for which the finder found no value, is null.
func (r *recordReader) checkNullKey(rec *textRecord) error {
	missing, isNull := &missingKeyError{field: r.keyField}, false
	err := new(json.Members).Each(rec.value, func(name, _ []byte) error {
		missing.fields, isNull = append(missing.fields, string(name)), isNull || string(name) == r.keyField
		return nil
	})
	switch {
	case err != nil:
		return err
	case !isNull:
		return missing
	}
	r.nullKeys.Add(1)
	return nil
}

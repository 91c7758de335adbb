package file

import (
	"errors"
	"fmt"
)

// misnamedColumn returns a warning if the header of a CSV file lacks a column and probably has it under another name. With
// check_names, the decoder rejects the rows instead.
func (r *reader) misnamedColumn() string {
	head := r.text.Head()
	if head == nil {
		return ""
	}
	column, fields := head.Misnamed(r.cfg.Records)
	if column == "" {
		return ""
	}
	warning := fmt.Sprintf("column %s is NULL in %s, because no field has that name; unused fields: %.80q", column, r.name, fields)
	r.source.logMisnamed.Do(func() { r.source.cfg.Log.Warn(warning) })
	return warning
}

// errRepeatedHeader rejects a record of one field that can be both a row and a header.
var errRepeatedHeader = errors.New("the line repeats the header, as in concatenated files; if it is a row, put the value in quotes")

package database

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/record/connector"
)

// A column can convert several strings to one value, such as 1 and 01 in an integer, and the stored value does not show which of
// them wrote it. A sink with ExactKeysField therefore writes only one spelling of each key: the text that the database returns,
// without the padding of a CHAR.

// PaddedColumnsField is the option that accepts the padding too.
var PaddedColumnsField = connector.Field{Name: connector.PaddedColumns, Type: connector.Text, Role: connector.RoleTuning, Public: true,
	Doc: "The key columns whose values are all padded with spaces to one length, separated by semicolons. They can be written to a CHAR key although exact_keys is set. " +
		"Weir sets this option in SQL, for the values of CHAR columns."}

var errKeySpelling = errors.New("so it could replace the row of another key; normalize the key in the query, as with LOWER, RTRIM or CAST, or set exact_keys to false")

// MisspelledKey returns the reason for rejecting another spelling.
func MisspelledKey(column string) error {
	return fmt.Errorf("the database would store the value of key column %s in another spelling, %w", column, errKeySpelling)
}

package redis

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

var checkNamesField = connector.Field{Name: formatoptions.CheckNames, Type: connector.Flag, Role: connector.RoleEncoding, Safeguard: true,
	Doc: "Rejects an entry or a hash that lacks a column, but probably has its value elsewhere: in a field whose name differs only in case or word separators, " +
		"or in a field that contains the row as JSON."}

// checkNames returns an error if a column without a value probably has it in a field that has no column.
func checkNames[V any](columns *schema.Schema, values [][]byte, fields map[string]V) error {
	var wanted, folded [64]byte
	for i, value := range values {
		if value != nil {
			continue
		}
		column := columns.Fields[i].Name
		want := format.AppendFolded(wanted[:0], []byte(column))
		for field, contents := range fields {
			if columns.Index(field) >= 0 {
				continue
			}
			if bytes.Equal(format.AppendFolded(folded[:0], []byte(field)), want) {
				return fmt.Errorf("column %s is missing, but there is a field %.80q; rename the column, or set check_names to false if the fields are unrelated", column, field)
			}
			text, _ := any(contents).(string)
			if strings.HasPrefix(text, "{") && (len(fields) == 1 || jsonformat.IsEnvelope(field)) && jsonformat.HasMember([]byte(text), column) {
				return fmt.Errorf("column %s is missing, but the field %.80q has it as JSON; declare that field as a nested column, or set check_names to false", column, field)
			}
		}
	}
	return nil
}

package rowkey

import "github.com/weirstream/weir/platform/record/format"

// Some producers delete a key with an empty value, but some rows are also encoded as zero bytes, such as a Protobuf message
// of defaults. Sinks therefore set the record header EmptyHeader to EmptyRow for such a row.
const (
	EmptyHeader = "weir-empty-value"
	EmptyRow    = "row"
)

// isEmptyRow reports whether a record has a value of zero bytes that is meant as a row. unmarked is
// format.Options.EmptyAsRow.
func isEmptyRow(rec *format.Record, unmarked bool) bool {
	return rec.Value != nil && len(rec.Value) == 0 && (unmarked || string(rec.Headers[EmptyHeader]) == EmptyRow || rec.Headers[format.ValueSchemaHeader] != nil)
}

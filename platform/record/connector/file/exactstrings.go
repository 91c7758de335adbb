package file

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// Flink's conventions conflate NULL and the empty string, in CSV and in directory names. A sink distinguishes them with
// names that released versions never wrote, so existing files keep their meaning. See ADR 158.
const (
	// nullsSuffix ends the name of a CSV file in which an empty string is quoted, and an empty field is always NULL.
	nullsSuffix = ".nulls.csv"
	// emptyPartition is the empty value of a partition column. Other engines reject a name such as city=.
	emptyPartition = "__EMPTY_PARTITION__"
)

var readExactStrings = connector.Field{Name: formatoptions.ExactStrings, Type: connector.Flag, Role: connector.RoleEncoding, Kinds: []schema.Kind{schema.Utf8},
	Doc: "Disables empty_as_string for the files that a sink wrote with exact_strings. In SQL, enabled automatically from plan version 3 on, unless you set empty_as_string."}

var writeExactStrings = connector.Field{Name: formatoptions.ExactStrings, Type: connector.Flag, Role: connector.RoleEncoding, Kinds: []schema.Kind{schema.Utf8, schema.Binary},
	Automatic: func(s connector.Settings) bool { return s.Has("partition") || s.Text("format") == "csv" },
	Doc:       "Names CSV files and partition directories so that a source can distinguish NULL from the empty string. In SQL, enabled automatically from plan version 3 on."}

func hasNullableString(rows *schema.Schema) bool {
	return slices.ContainsFunc(rows.Fields, func(f schema.Field) bool { return f.Type.Kind == schema.Utf8 && f.Type.Nullable })
}

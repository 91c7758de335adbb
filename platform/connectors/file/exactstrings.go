package file

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// emptyPartition is the empty value of a partition column, which Flink writes like NULL. Other engines reject a name such as
// city=. See ADR 158.
const emptyPartition = "__EMPTY_PARTITION__"

var readExactStrings = connector.Field{Name: formatoptions.ExactStrings, Type: connector.Flag, Role: connector.RoleEncoding, Kinds: []schema.Kind{schema.Utf8},
	Doc: "Disables empty_as_string for the files that a sink has written. In SQL, enabled automatically unless you set empty_as_string."}

var writeExactStrings = connector.Field{Name: formatoptions.ExactStrings, Type: connector.Flag, Role: connector.RoleEncoding, Kinds: []schema.Kind{schema.Utf8, schema.Binary},
	Automatic: func(s connector.Settings) bool { return s.Has("partition") },
	Doc:       "Names partition directories so that a source can distinguish NULL from the empty string. In SQL, enabled automatically."}

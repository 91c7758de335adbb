package postgres

import (
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/mirror"
)

var mirrorSourceSpec = connector.Spec{
	Kind:   "postgres-mirror source",
	Doc:    "Reads the rows, changes and definitions of all tables of a schema.",
	Fields: slices.Concat(address.Fields(), mirror.SourceFields),
}

var mirrorSource = mirror.SourceKind(mirrorSourceSpec)

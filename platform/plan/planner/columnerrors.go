package planner

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// typeSynonyms maps the names that types have in SQL and in programming languages to those of a schema.
var typeSynonyms = map[string]string{
	"string": "utf8", "str": "utf8", "text": "utf8", "varchar": "utf8", "boolean": "bool", "int": "int32 or int64", "integer": "int32 or int64",
	"long": "int64", "bigint": "int64", "float": "float32 or float64", "double": "float64", "number": "float64", "bytes": "binary", "date": "date32",
}

var (
	columnBeforeType = lazyregexp.New("(`[^`]*`|\\w+):$")
	leadingWord      = lazyregexp.New(`^\w+`)
)

// explainColumns describes an error of schema.Parse by its column. A byte offset would be useless, because a pipeline file
// can list the columns as a mapping.
func explainColumns(err error) (reason, hint string) {
	hint = "use the form 'name:utf8,size:int64?', where ? marks a nullable column"
	invalid, ok := errors.AsType[*schema.Error](err)
	if !ok {
		return err.Error(), hint
	}
	column := columnBeforeType.FindStringSubmatch(invalid.Text[:invalid.Offset])
	if column == nil {
		return err.Error(), hint
	}
	written := leadingWord.FindString(invalid.Text[invalid.Offset:])
	if name := typeSynonyms[strings.ToLower(written)]; name != "" {
		return fmt.Sprintf("column %s: unknown type %q", column[1], written), "use " + name
	}
	return fmt.Sprintf("column %s: %s", column[1], invalid.Reason), hint
}

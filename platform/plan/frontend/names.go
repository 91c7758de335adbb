package frontend

import (
	"bytes"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// NameOf derives a pipeline name from a file name.
func NameOf(path string) string {
	base := filepath.Base(path)
	return strings.TrimSuffix(base, filepath.Ext(base))
}

// notInName matches the characters of a file name that a pipeline name cannot contain.
var notInName = lazyregexp.New(`[^A-Za-z0-9_-]+`)

// Named sets the name of an unnamed SQL script from its file name. It appends the statement, so
// positions in the script do not change.
func Named(text []byte, name string) []byte {
	if !IsSQL(text) || bytes.Contains(text, []byte("'pipeline.name'")) {
		return text
	}
	if name = notInName.ReplaceAllString(name, "-"); name != "" && unicode.IsDigit(rune(name[0])) {
		name = "sql-" + name // a pipeline name starts with a letter
	}
	if !pipelinespec.ValidName(name) {
		return text // parsing reports the missing name
	}
	return Renamed(text, name)
}

// Renamed sets the pipeline name of a script, overriding any that it has. Positions in the script do not change.
func Renamed(text []byte, name string) []byte {
	return append(append(bytes.Clone(text), "\n;\nSET 'pipeline.name' = '"...), name+"';\n"...)
}

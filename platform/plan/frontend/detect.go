package frontend

import (
	"bytes"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

const (
	// blanks matches white space, including no-break spaces, and SQL comments.
	blanks = `(?:[\s\p{Z}\x{FEFF}]|--[^\n]*\n|//[^\n]*\n|/\*.*?\*/)`
	// sqlMark ends a script that is known to be SQL by its file name, whatever it starts with.
	sqlMark = "\n;\n-- SQL\n"
)

var (
	// statement matches the start of a SQL script. No field of a pipeline file starts this way.
	statement = lazyregexp.New(`(?is)^` + blanks + `*(CREATE|SET|INSERT|SELECT|WITH|VALUES|EXECUTE|BEGIN|EXPLAIN|USE|DROP|ALTER|SHOW|DESCRIBE)` + blanks)
	// phrase matches two words at the start, as in a misspelled statement. A pipeline file starts with a field name and a colon.
	phrase = lazyregexp.New(`(?s)^` + blanks + `*\pL+[ \t\p{Z}]+\pL[^:\n]*(?:;|\(|\n|$)`)
)

// IsSQL reports whether text is a SQL script rather than a pipeline file.
func IsSQL(text []byte) bool {
	start := bytes.TrimLeft(text, " \t\r\n") // the patterns are slow on many empty lines
	return statement.Match(start) || bytes.Contains(text, []byte(sqlMark)) || phrase.Match(start) && bytes.Contains(text, []byte(";"))
}

// OfFile prepares the contents of a file for parsing: a .sql file is always read as SQL, and a script that
// does not set a pipeline name is named after the file.
func OfFile(text []byte, path string) []byte {
	if strings.EqualFold(filepath.Ext(path), ".sql") && !IsSQL(text) {
		text = append(bytes.Clone(text), sqlMark...)
	}
	return Named(text, NameOf(path))
}

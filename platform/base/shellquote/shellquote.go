// Package shellquote quotes text for POSIX shells.
package shellquote

import (
	"strings"
	"unicode"
)

// Word returns text as one argument of a command, with quotes only if it requires them.
func Word(text string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:", r)
	}
	if text != "" && !strings.ContainsFunc(text, special) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

package cli

import (
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// historyPath returns the path of the history file, or an empty string if the user has no cache directory.
func historyPath() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "weir", "sql_history")
}

// remember adds input to the history. Input that contains a password is not written to the history file.
func (s *session) remember(input string) {
	if containsPassword(input) {
		s.history.AddForSession(input)
	} else {
		s.history.Add(input)
	}
}

// optionPattern matches 'key' = 'value', also with wrong quotes and in statements that do not parse.
var optionPattern = lazyregexp.New(`(?s)['"]([\w.-]+)['"](?:\s|/\*.*?\*/|--[^\n]*\n)*=(?:\s|/\*.*?\*/|--[^\n]*\n)*['"]?([^']*)`)

func containsPassword(input string) bool {
	var options []syntax.Option
	for _, m := range optionPattern.FindAllStringSubmatch(input, -1) {
		options = append(options, syntax.Option{Key: m[1], Value: m[2]})
	}
	return sqlfile.PlainSecret(options) != nil
}

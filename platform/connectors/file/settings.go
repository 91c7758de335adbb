package file

import (
	"errors"
	"path"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/record/connector"
)

func normalizeSource(s connector.Settings, _ *schema.Schema) {
	if !s.Has("header") { // see SourceHeader
		s["header"] = connector.Setting{Role: connector.RoleEncoding, Value: "detected"}
	}
	if interval, err := duration.Parse(s.Text("watch")); err != nil || interval == 0 {
		delete(s, "watch")
		delete(s, "ordered_names")
	}
	s.Rewrite("watch", func(string) string { return "true" }) // positions do not depend on the interval
}

func checkReplay(s connector.Settings) error {
	if s.Text("path") == "-" {
		return errors.New("reads standard input")
	}
	return nil
}

// overlaps reports whether two sources can select the same file.
func overlaps(a, b connector.Settings) bool {
	x, y := selectedPrefix(a), selectedPrefix(b)
	return strings.HasPrefix(x, y) || strings.HasPrefix(y, x)
}

// selectedPrefix returns the prefix of all paths that a source selects, when a slash is appended to them.
func selectedPrefix(s connector.Settings) string {
	text := path.Clean(strings.TrimPrefix(s.Text("path"), "file://")) + "/"
	if i := strings.IndexAny(text, "*?["); i >= 0 {
		return text[:i]
	}
	return text
}

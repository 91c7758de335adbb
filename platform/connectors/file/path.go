package file

import (
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// withLocalPath converts a file: URI in the path option to a plain path. As in Flink, the URI of a sink always names
// a directory.
func withLocalPath(v connector.Values, sink bool) connector.Values {
	rest, ok := strings.CutPrefix(v.Text("path"), "file:/")
	if !ok || strings.HasPrefix(rest, "/") && !strings.HasPrefix(rest, "//") { // file://host/ is not a local path
		return v
	}
	path := "/" + strings.TrimLeft(rest, "/")
	if sink && !strings.HasSuffix(path, "/") {
		path += "/"
	}
	return v.WithText("path", path)
}

package iceberg

import (
	"path"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

var sinkCapabilities = connector.SinkCapabilities{TypedKeys: true, ChecksColumns: true, RecreatesTable: true}

func normalize(s connector.Settings, _ *schema.Schema) {
	if s.Has("catalog") { // the path is only the location of a new table
		delete(s, "path")
	}
	s.Rewrite("path", path.Clean)
}

package file

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// sinkFile matches the paths that end with a result of Sink.finalName.
var sinkFile = lazyregexp.New(`(^|/)\w+-sink_\w*-\d+-\d{12,}\.[a-z.]+$`)

// hidden reports whether a path element has the name of an incomplete file or of metadata.
func hidden(part string) bool { return part[0] == '.' || part[0] == '_' }

// unlisted reports whether a listing skips a directory entry. It enters a directory such as _city=Oslo, which can be a
// partition or a staging directory; isVisible tells them apart.
func unlisted(name string, isDir bool) bool {
	return hidden(name) && (!isDir || !strings.Contains(name, "="))
}

// isVisible reports whether a source reads the file at a relative path. A directory with a hidden name is a partition if
// it names one of the partition columns, or if a sink wrote the file.
func isVisible(path string, partitions []string) bool {
	for rest, isDir := path, true; isDir; {
		var part string
		if part, rest, isDir = strings.Cut(rest, "/"); part == "" || unlisted(part, isDir) {
			return false
		}
		if hidden(part) && !sinkFile.MatchString(path) && !slices.ContainsFunc(partitions, func(column string) bool {
			_, ok := partitionValue(part, column)
			return ok
		}) {
			return false
		}
	}
	return true
}

// partitionColumns returns the columns that a source reads from directory names.
func partitionColumns(v connector.Values) (columns []string) {
	for _, option := range v.Given() {
		if column, ok := strings.CutPrefix(option, formatoptions.MetadataPrefix); ok && Metadata(v.Text(option)) == MetaFolder {
			columns = append(columns, column)
		}
	}
	return columns
}

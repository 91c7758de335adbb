package file

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// checkPartitions examines the first rows of a file. If a column is NULL in all of them, although a directory such as city=Oslo has
// a value for it, the fetch fails the job, or has a warning without check_names. Partitioned files lack their partition columns.
func (s *Source) checkPartitions(name string, first *connector.Fetch) {
	for dir := range strings.SplitSeq(filepath.ToSlash(filepath.Dir(name)), "/") {
		column, value, _ := strings.Cut(dir, "=")
		for i, f := range s.cfg.Records.Fields {
			if value == "" || noPartition[value] || !strings.EqualFold(f.Name, column) || !allNull(first.Batch, i) {
				continue
			}
			warning := fmt.Sprintf("column %s is NULL in %s; to read it from the directory %s, add PARTITIONED BY (%s) in SQL, or metadata: {%[4]s: folder} in a pipeline file", f.Name, name, dir, column)
			if s.cfg.Text.Said.CheckNames {
				first.Batch.Release()
				first.Batch, first.Rejected = nil, []connector.Rejected{{Record: connector.Raw{TimeMicros: batch.NoTime, Topic: name}, Position: name, Fatal: true, Opaque: true,
					Reason: warning + "; if the directory is unrelated, set check_names to false"}}
				return
			}
			s.logUndeclared.Do(func() { s.cfg.Log.Warn(warning) })
			first.Warning = warning
			return
		}
	}
}

// allNull reports whether a column has no value, and the batch has a row that should have one. A delete can have only its key.
func allNull(b *batch.Batch, column int) (complete bool) {
	for row := range b.Len() {
		if !b.Columns[column].Null(row) {
			return false
		}
		complete = complete || !batch.TakesBack(b.Kind(row))
	}
	return complete
}

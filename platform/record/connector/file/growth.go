package file

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// maxRecentFiles is the number of local files that a lane checks for changes after it has read them. A file whose writer
// pauses for longer than the settle time is read before it is complete.
const maxRecentFiles = 32

// recentFile describes a file as it was read. It is part of the lane's position.
type recentFile struct {
	Name     string `json:"name"` // see escapeName
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"`           // in nanoseconds
	Checksum uint64 `json:"checksum,omitempty"` // 0 if the file was not hashed
}

// rememberFile records a file that has been read.
func (l *lane) rememberFile(f openFile) {
	if l.source.cfg.Bucket != nil {
		return
	}
	size, modified, err := l.source.stat(l.ctx, f.Name)
	if err != nil {
		return
	}
	read := recentFile{Name: escapeName(f.Name), Size: size, Modified: modified.UnixNano()}
	if v := f.Version; v != nil && v.Checksum != v.Stamp {
		read.Checksum = v.Checksum
	}
	l.recent = append(l.recent[max(0, len(l.recent)+1-maxRecentFiles):], read)
}

// changedFile returns the index of a recent file that has other contents than were read, or -1.
func (l *lane) changedFile() int {
	for i := range l.recent {
		f := &l.recent[i]
		name := unescapeName(f.Name)
		size, modified, err := l.source.stat(l.ctx, name)
		switch {
		case err != nil || size == 0: // deleting or emptying a file adds no rows
		case size != f.Size:
			return i
		case modified.UnixNano() != f.Modified && f.Checksum != 0:
			if v, hashed := l.source.versionOf(name, 0); hashed == size && v.Checksum != f.Checksum {
				return i
			}
			f.Modified = modified.UnixNano()
		}
	}
	return -1
}

// reportChange returns a fetch that reports a changed file as skipped input, once per file.
func (l *lane) reportChange() (_ connector.Fetch, ok bool) {
	if l.source.replay.active { // a replay compares versions instead
		return connector.Fetch{}, false
	}
	i := l.changedFile()
	if i < 0 {
		return connector.Fetch{}, false
	}
	reason := fmt.Sprintf("file %s has grown or changed since it was read, so rows are missing and its last row may be truncated; "+
		"write files under a name that starts with a dot, and then rename them", unescapeName(l.recent[i].Name))
	l.recent, l.rested = slices.Delete(l.recent, i, i+1), false
	return connector.Fetch{After: l.Position(), Advanced: true, Warning: reason, Skipped: &connector.DataLost{Split: l.source.cfg.Path, Reason: reason}}, true
}

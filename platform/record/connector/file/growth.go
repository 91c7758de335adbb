package file

import (
	"fmt"
	"slices"
	"time"
)

// A file whose writer pauses for longer than the settle time is read before it is complete. A lane therefore checks whether
// its most recent local files grow.
const (
	maxRecentFiles = 32
	growthWindow   = time.Hour
)

type recentFile struct {
	name     string
	size     int64
	modified time.Time
}

// rememberSize records the size of a file that has been read.
func (l *lane) rememberSize(name string) {
	if l.source.cfg.Bucket != nil || l.bound != nil {
		return
	}
	if size, modified, err := l.source.stat(l.ctx, name); err == nil {
		l.recent = append(l.recent[max(0, len(l.recent)+1-maxRecentFiles):], recentFile{name, size, modified})
	}
}

// checkGrowth sets a warning if a recent file has grown.
func (l *lane) checkGrowth() {
	l.recent = slices.DeleteFunc(l.recent, func(f recentFile) bool {
		size, _, err := l.source.stat(l.ctx, f.name)
		if err == nil && size > f.size {
			l.warning = fmt.Sprintf("file %s has grown since it was read, so rows are missing and its last row may be truncated; write files under a name that starts with a dot, and then rename them", f.name)
			l.rested = false
		}
		return err != nil || size > f.size || time.Since(f.modified) > growthWindow
	})
}

package file

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// maxRecentFiles is the number of files that a lane checks for changes after it has read them. A file whose writer
// pauses for longer than the settle time is read before it is complete.
const maxRecentFiles = 32

// recentFile describes a file as it was read. It is part of the lane's position.
type recentFile struct {
	Name     string `json:"name"` // see escapeName
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"`           // in nanoseconds
	Checksum uint64 `json:"checksum,omitempty"` // 0 if the file was not hashed
	Stamp    uint64 `json:"stamp,omitempty"`    // of a remote file; see version
	// Ignored is set if the file is not checked, for example because it has been reported.
	Ignored bool `json:"ignored,omitempty"`
}

// rememberFile records a file that has been read.
func (l *lane) rememberFile(f openFile) {
	read, v := recentFile{Name: escapeName(f.Name)}, cmp.Or(f.Version, new(version))
	if l.source.cfg.Bucket != nil {
		read.Stamp, read.Ignored = v.Stamp, f.Version == nil
	} else {
		size, modified, err := l.source.stat(l.ctx, f.Name)
		read.Size, read.Modified, read.Ignored = size, modified.UnixNano(), err != nil
	}
	if v.Checksum != v.Stamp {
		read.Checksum = v.Checksum
	}
	l.addRecent(read)
}

func (l *lane) addRecent(f recentFile) {
	if l.recent = append(l.recent, f); len(l.recent) > maxRecentFiles {
		if l.source.cfg.InOrder {
			l.floor = max(l.floor, unescapeName(l.recent[0].Name))
		}
		l.recent = l.recent[1:]
	}
}

// list finds new files. With the same requests, it looks for a recent remote file that was replaced, and for a file that
// has arrived too late for the name order.
func (l *lane) list(ctx context.Context, most int) (candidates, error) {
	inOrder, from := l.source.cfg.InOrder, l.behind
	if inOrder {
		from = l.floor
	}
	recent := make(map[string]*recentFile, len(l.recent))
	for i := range l.recent {
		recent[unescapeName(l.recent[i].Name)] = &l.recent[i]
	}
	return l.source.find(ctx, from, func(name string, stamp func() uint64) bool {
		switch f := recent[name]; {
		case l.source.replay.active || l.missed != "":
		case f != nil:
			if !f.Ignored && stamp != nil && stamp() != f.Stamp {
				l.missed = name
			}
		case inOrder && name > l.floor && name < l.after && !isTemporary(name):
			if l.source.hasContent(ctx, name) {
				l.missed = name
			}
		}
		return l.isNew(name)
	}, most)
}

// hasContent reports whether a name is that of a regular file that is not empty.
func (s *Source) hasContent(ctx context.Context, name string) bool {
	if s.cfg.Bucket != nil {
		size, _, err := s.stat(ctx, name)
		return err == nil && size > 0
	}
	info, err := s.cfg.Files.Stat(name)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// reportMissed returns a fetch that reports the file that list has noted.
func (l *lane) reportMissed() connector.Fetch {
	name := l.missed
	l.missed = ""
	if i := slices.IndexFunc(l.recent, func(f recentFile) bool { return f.Name == escapeName(name) }); i >= 0 {
		l.recent[i].Ignored = true
		return l.skipped(fmt.Sprintf("file %s was replaced after it was read, and is not read again; give each file a new name", name))
	}
	l.addRecent(recentFile{Name: escapeName(name), Ignored: true})
	return l.skipped(fmt.Sprintf("file %s arrived after %s, so a source with ordered_names does not read it; rename it so that it sorts last", name, l.after))
}

func (l *lane) skipped(reason string) connector.Fetch {
	l.rested = false
	return connector.Fetch{After: l.Position(), Advanced: true, Warning: reason, Skipped: &connector.DataLost{Split: l.source.cfg.Path, Reason: reason}}
}

// changedFile returns the index of a recent local file that has other contents than were read, or -1.
func (l *lane) changedFile() int {
	for i := range l.recent {
		f := &l.recent[i]
		if f.Ignored || l.source.cfg.Bucket != nil {
			continue
		}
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
	l.recent[i].Ignored = true
	return l.skipped(reason), true
}

package file

import (
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// reopen opens the current file, unless its unread part is lost because it was replaced after a part was read.
func (l *lane) reopen() (replaced bool, err error) {
	f := &l.open[0]
	err = l.followOpenFile()
	if err == nil && !l.justStarted && f.Extent.Size > 0 {
		replaced, err = l.isReplaced(f)
	}
	if l.justStarted = false; err == nil && !replaced {
		l.inner, err = l.source.openPrefix(l.ctx, f.Name, connector.Position(f.At), f.Extent.Size)
	}
	return replaced, err
}

// isReplaced reports whether a file exists without the contents that it had when it was started.
func (l *lane) isReplaced(f *openFile) (bool, error) {
	if remote := l.source.cfg.Bucket; remote != nil {
		for listed, err := range remote.List(l.ctx, l.source.key(f.Name), "") { // only a listing has the ETag
			if err != nil || listed.Key >= l.source.key(f.Name) {
				return err == nil && listed.Key == l.source.key(f.Name) && remoteMetadata(&listed) != f.Extent.Metadata, err
			}
		}
		return false, nil
	}
	now, err := l.source.inspect(l.ctx, f.Name, listedFile{})
	defer now.close()
	if err != nil || now.Metadata != 0 && now.Metadata == f.Extent.Metadata {
		return false, nil //nolint:nilerr // the reader reports the error
	}
	m, err := l.source.startsWith(l.ctx, now, f.Extent)
	return m == nil && err == nil, err
}

// loseOpenFile applies on_data_lost to the rest of the current file.
func (l *lane) loseOpenFile() (_ connector.Fetch, ok bool, _ error) {
	f := &currentFile{name: l.open[0].Name} // without an extent, so that a sweep examines it
	if l.source.cfg.SkipLoss {
		l.version = nil
		_ = l.leave() // nothing is open
	}
	return l.lose(f, "was changed or replaced while it was read")
}

// followOpenFile updates the name of the current file if it has moved since it was started.
func (l *lane) followOpenFile() error {
	f := &l.open[0]
	if l.source.cfg.Bucket != nil || f.Extent.Size == 0 {
		return nil
	}
	from := original{f.Extent, f.Name, digestOf(f.Name)}
	to, err := l.successorOf(from)
	if to == nil {
		return err
	}
	defer to.close()
	if _, err := l.follow(to.name); err != nil {
		return err
	}
	if err := to.addChecksum(l.ctx, from.extent); err != nil {
		return err
	}
	l.vacate(from)
	l.addName(from.name) // so that only its extent determines whether it is read again
	l.found = slices.DeleteFunc(l.found, func(name string) bool { return name == to.name })
	f.Name, f.Extent = to.name, to.extent
	l.ledger.setOpen(l.open)
	return nil
}

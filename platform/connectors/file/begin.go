package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// begin makes the next found file the current one, unless it has no unread part. ok reports whether there is a fetch to return.
func (l *lane) begin(ctx context.Context) (_ connector.Fetch, ok bool, err error) {
	name := l.found[0]
	l.found, l.rested = l.found[1:], false
	now, err := l.source.inspect(l.ctx, name, l.listed[name])
	defer now.close()
	read, _ := l.ledger.get(digestOf(name))
	var lost string
	switch {
	case gone(err):
		l.source.cfg.Log.Info("a file was deleted before it was read", "file", name)
		return connector.Fetch{}, false, nil
	case err == nil && read.Size > 0:
		lost, err = l.beginChanged(now, read)
	case err == nil:
		lost, err = l.beginNew(ctx, now)
	case read.Size <= 0 && !l.isLate(name) && errors.Is(lasting(err), connector.ErrPermanent): // the reader reports the error
		err = l.start(openFile{Name: name, Extent: now.extent})
	}
	if err == nil && lost != "" {
		return l.lose(now, lost)
	}
	if err == nil || errors.As(err, new(*connector.DataLost)) {
		return connector.Fetch{}, false, err
	}
	if errors.Is(err, errReplacedSinceListing) || gone(err) {
		l.found, l.behind, l.nextSweep = nil, l.after, time.Time{} // the next listing finds the files again
		return connector.Fetch{}, false, nil
	}
	if !slices.Contains(l.found, name) {
		l.found = slices.Insert(l.found, 0, name)
	}
	return connector.Fetch{}, false, l.away(ctx, "read "+name, err)
}

// beginNew starts a file whose name has no extent. It returns the reason if the file cannot be read.
func (l *lane) beginNew(ctx context.Context, now *currentFile) (lost string, _ error) {
	from, relation, err := l.originOf(ctx, now)
	switch {
	case err != nil:
		return "", err
	case relation == moved && !l.owns(from.digest):
		return "was read under another name by another split; set splits to 1, which follows renamed files, or exclude the file with a pattern", nil
	case relation == moved:
		return "", l.adopt(from, now)
	case l.isLate(now.name):
		return fmt.Sprintf("arrived after %s, so a source with ordered_names does not read it; rename it so that it sorts last", l.after), nil
	}
	if err := now.addChecksum(l.ctx, extent{}); err != nil {
		return "", err
	}
	if relation == uncertain {
		l.doubt = fmt.Sprintf("file %s starts like %s, so it may have been read before it was moved", now.name, cmp.Or(from.name, "a file that no longer exists"))
	}
	return "", l.start(openFile{Name: now.name, Extent: now.extent})
}

// beginChanged is like beginNew for a file that differs from its extent.
func (l *lane) beginChanged(now *currentFile, read extent) (lost string, _ error) {
	if l.source.cfg.Bucket != nil {
		return "was replaced after it was read; give each file a new name", nil
	}
	defer l.postponeSweep(time.Now())
	m, err := l.source.startsWith(l.ctx, now, read)
	switch {
	case err != nil:
		return "", err
	case m == nil:
		return l.beginReplaced(now)
	case !m.longer():
		return "", l.recordUnchanged(now, read)
	}
	at, err := l.source.cfg.continuation(read, m)
	if err != nil {
		return err.Error(), nil //nolint:nilerr // on_data_lost applies
	}
	if err := now.addChecksum(l.ctx, read); err != nil {
		return "", err
	}
	return "", l.start(openFile{Name: now.name, At: []byte(at.encode()), Extent: now.extent})
}

// recordUnchanged records a file whose contents equal an extent, although it may have been compressed since.
func (l *lane) recordUnchanged(now *currentFile, read extent) (err error) {
	if read = read.in(now); now.Compressed != read.Compressed {
		err = now.addChecksum(l.ctx, extent{})
		read = now.extent
	}
	if err == nil {
		l.ledger.set(digestOf(now.name), read)
	}
	return err
}

// beginReplaced explains a local file with other contents by a rename, if it can.
func (l *lane) beginReplaced(now *currentFile) (lost string, _ error) {
	l.found = slices.Insert(l.found, 0, now.name) // if the earlier file has moved, this one is new
	if followed, err := l.follow(now.name); followed || err != nil {
		return "", err
	}
	l.found = l.found[1:]
	from, relation, err := l.originOf(l.ctx, now)
	if err != nil || relation != moved || !l.owns(from.digest) {
		return errRewritten.Error(), err
	}
	return "", l.adopt(from, now)
}

// start makes a file the current one.
func (l *lane) start(f openFile) error {
	if err := l.checkKeyOrder(f.Name); err != nil {
		return err
	}
	if listed := l.listed[f.Name]; f.At == nil {
		f.Version, _ = l.source.versionOf(f.Name, stampOf(f.Name, listed.size, listed.modified))
	}
	l.open, l.justStarted = []openFile{f}, true
	l.ledger.setOpen(l.open)
	return nil
}

// checkKeyOrder applies on_data_lost if a file has changes that would replace newer changes, which were already read.
func (l *lane) checkKeyOrder(name string) error {
	if cfg := &l.source.cfg; !cfg.Keyed || name >= l.latest || l.source.replay.active {
		return nil
	}
	reason := fmt.Sprintf("file %s arrived or grew after %s, so its changes can replace newer ones", name, l.latest)
	if l.source.cfg.SkipLoss {
		l.warning = reason
		return nil
	}
	return &connector.DataLost{Split: l.source.cfg.Path, Reason: reason + "; rename it so that it sorts last, or set on_data_lost to skip to read it anyway"}
}

// lose applies on_data_lost to a file whose rows cannot be read. A skipped file is reported once for each change.
func (l *lane) lose(now *currentFile, why string) (_ connector.Fetch, ok bool, _ error) {
	lost := &connector.DataLost{Split: l.source.cfg.Path, Reason: "file " + now.name + " " + why}
	if !l.source.cfg.SkipLoss {
		return connector.Fetch{}, false, lost
	}
	if now.addChecksum(l.ctx, extent{}) != nil {
		now.extent = extent{} // a sweep examines the file
	}
	l.ledger.set(digestOf(now.name), now.extent)
	l.addName(now.name)
	return connector.Fetch{After: l.Position(), Advanced: true, Warning: lost.Reason, Skipped: lost}, true, nil
}

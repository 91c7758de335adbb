package file

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// The methods in this file transfer the read part of a file to its new name; see moves.go.

// vacate records that an original is no longer under its name.
func (l *lane) vacate(from original) {
	l.ledger.set(from.digest, extent{Size: vacated})
	l.version, l.finished = nil, true
}

// adopt continues an original under its new name. If that name had another file, it first follows that one.
func (l *lane) adopt(from original, to *currentFile) error {
	inPlace, err := l.isInPlace(from)
	if err != nil {
		return err
	}
	if l.source.cfg.Bucket != nil {
		l.ledger.set(digestOf(to.name), to.extent)
	} else if err := l.adoptLocal(from, to, inPlace); err != nil {
		return err
	}
	if current, _ := l.ledger.get(from.digest); !inPlace && current == from.extent {
		l.vacate(from)
	}
	l.source.cfg.Log.Info("skipping the part of a file that was read under another name", "file", to.name, "bytes", from.Size)
	l.addName(to.name)
	l.version, l.finished = nil, true
	return nil
}

func (l *lane) adoptLocal(from original, to *currentFile, inPlace bool) (err error) {
	m, err := l.source.startsWith(l.ctx, to, from.extent)
	if m == nil {
		return cmp.Or(err, errReplacedSinceListing)
	}
	if m.longer() {
		if err := l.checkKeyOrder(cmp.Or(from.name, to.name)); err != nil {
			return err
		}
	}
	if !inPlace {
		l.vacate(from) // the other file can have taken its name
		defer func() {
			if current, _ := l.ledger.get(from.digest); err != nil && current.Size == vacated {
				l.ledger.set(from.digest, from.extent)
			}
		}()
	}
	if _, err := l.follow(to.name); err != nil {
		return err
	}
	if l.found = slices.DeleteFunc(l.found, func(name string) bool { return name == to.name }); !m.longer() {
		return l.recordUnchanged(to, from.extent)
	}
	read := from.in(to)
	read.Metadata = 0 // the file does not equal its extent
	l.ledger.set(digestOf(to.name), read)
	if _, complete := l.listed[to.name]; complete {
		l.found = slices.Insert(l.found, 0, to.name)
	} else {
		l.nextSweep = time.Time{}
	}
	return nil
}

// follow reports whether the local file that was read under a name has moved, and then adopts it.
func (l *lane) follow(name string) (bool, error) {
	from := l.original(name)
	to, err := l.successorOf(from)
	if to == nil {
		return false, err
	}
	defer to.close()
	return true, l.adopt(from, to)
}

// successorOf returns the local file of this lane that an original has moved to, or nil. The caller closes it.
func (l *lane) successorOf(from original) (to *currentFile, failed error) {
	if from.Size <= 0 {
		return nil, nil
	}
	if inPlace, err := l.isInPlace(from); inPlace || err != nil {
		return nil, err
	}
	_, err := l.source.find(l.ctx, "", func(name string, _ *bucket.File) bool {
		if to == nil && failed == nil && l.owns(digestOf(name)) {
			to, failed = l.openIfSuccessor(from, name)
		}
		return false
	}, 1)
	if to != nil {
		return to, nil
	}
	return nil, cmp.Or(err, failed)
}

func (l *lane) openIfSuccessor(from original, name string) (*currentFile, error) {
	listed := l.source.details(name, nil)
	if listed.size == 0 || nanos(listed.modified) < from.Modified-int64(time.Second) { // compressors can truncate the time
		return nil, nil
	}
	if own := l.original(name); own.Size > 0 {
		if inPlace, err := l.isInPlace(own); inPlace || err != nil {
			return nil, err
		}
	}
	to, err := l.source.inspect(l.ctx, name, listed)
	r := unrelated
	if err == nil {
		r, err = l.relate(from, to)
	}
	if r == moved {
		return to, nil
	}
	if to.close(); errors.Is(lasting(err), connector.ErrPermanent) { // the file was deleted, or cannot be read
		return nil, nil
	}
	return nil, err
}

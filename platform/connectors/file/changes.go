package file

import (
	"cmp"
	"context"
	"time"

	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// A sweep is a listing that also compares the files that were read with their extents.
const (
	// freeSweepTime is how long a sweep can take without delaying the next one. Longer ones take about 1/sweepShare of a lane's time.
	freeSweepTime = 50 * time.Millisecond
	sweepShare    = 10
	// maxExaminationTime limits the time that a sweep spends on unexamined files.
	maxExaminationTime = time.Second
)

// listing has the files that are new or have changed.
type listing struct {
	candidates
	// The remaining fields are set by a sweep with InOrder.
	swept           bool
	tracked         []string // the files in the ledger
	lowest, highest string   // of the new and changed files, including incomplete ones
}

func (l *lane) list(ctx context.Context, most int) (out listing, err error) {
	cfg, from, start := &l.source.cfg, l.behind, time.Now()
	sweeps := !start.Before(l.nextSweep) || l.source.replay.active || cfg.Keyed && cfg.Bucket == nil // appended changes precede later files
	if out.swept = sweeps && cfg.InOrder && !l.source.replay.active; out.swept {
		from = l.floor
	}
	out.candidates, err = l.source.find(ctx, from, func(name string, remote *bucket.File) bool {
		digest := digestOf(name)
		read, known := l.ledger.get(digest)
		pending := true
		switch {
		case l.isNew(name):
		case !l.owns(digest), !sweeps && remote == nil && read.Size != vacated:
			pending = false
		case l.source.replay.active: // a replay compares versions instead
			pending = remote == nil && l.bound != nil && read.Size > 0 && l.bound.sizes[digest].Size > read.Size && l.hasChanged(name, read, nil)
		case !known && cfg.InOrder:
			pending = name > l.floor && !isTemporary(name) && l.source.details(name, remote).size > 0
		case read.unexamined():
			listed := l.source.details(name, remote)
			pending = read.Size > 0 && listed.size > 0 && listed.size != read.Size
			if !pending && sweeps && cfg.Schema != nil && time.Since(start) < maxExaminationTime { // an IdleSource stores nothing
				l.examine(name, listed)
			}
		default:
			pending = l.hasChanged(name, read, remote)
		}
		if out.swept && known {
			out.tracked = append(out.tracked, name)
		}
		if out.swept && pending {
			out.lowest, out.highest = min(name, cmp.Or(out.lowest, name)), max(name, out.highest)
		}
		return pending
	}, most)
	if sweeps && err == nil && (cfg.InOrder || !out.cut) { // new names follow the tracked ones
		l.postponeSweep(start)
	}
	return out, err
}

// postponeSweep accounts for the time that comparisons have taken since a start.
func (l *lane) postponeSweep(start time.Time) {
	if next := start.Add(sweepShare * (time.Since(start) - freeSweepTime)); next.After(l.nextSweep) {
		l.nextSweep = next
	}
}

// details returns the size and the times of a listed file. They are zero unless it is a regular file.
func (s *Source) details(name string, remote *bucket.File) listedFile {
	if remote != nil {
		return listedObject(remote)
	}
	if info, err := s.cfg.Files.Stat(name); err == nil && info.Mode().IsRegular() {
		return listedFile{size: info.Size(), modified: info.ModTime(), info: info}
	}
	return listedFile{}
}

// hasChanged reports whether a file differs from its extent. Deleting or emptying a file adds no rows.
func (l *lane) hasChanged(name string, read extent, remote *bucket.File) bool {
	listed := l.source.details(name, remote)
	switch {
	case listed.size == 0:
		return false
	case remote != nil:
		return listed.metadata != read.Metadata
	case listed.size != read.Size:
		return true
	case read.Metadata != 0 && read.Metadata == localMetadata(listed.info):
		return false
	}
	now, err := l.source.inspect(l.ctx, name, listed)
	defer now.close()
	if err == nil {
		err = now.addChecksum(l.ctx, extent{})
	}
	if err != nil || now.Checksum != read.Checksum {
		return err == nil // otherwise the next sweep retries
	}
	l.ledger.set(digestOf(name), read.in(now))
	return false
}

// in returns an extent as a part of a file that starts with it.
func (e extent) in(f *currentFile) extent {
	e.Modified, e.Metadata, e.Identity = f.Modified, f.Metadata, f.Identity
	return e
}

// examine records the current contents of a file as read.
func (l *lane) examine(name string, listed listedFile) {
	now, err := l.source.inspect(l.ctx, name, listed)
	defer now.close()
	if err == nil && now.addChecksum(l.ctx, extent{}) == nil {
		l.ledger.set(digestOf(name), now.extent)
	}
}

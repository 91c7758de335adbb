package file

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Limits on the contents that one history check hashes. Beyond them, it compares stamps. The replay compares all
// checksums, because it reads the files anyway.
const (
	maxCheckedBytes = 256 << 20
	minCheckedBytes = 32 << 10 // the minimum that a file counts, for the cost of opening it
)

// historyCheck compares files with the versions that were read.
type historyCheck struct {
	*Source
	hashed int64
}

func fileChanged(name string) *connector.HistoryError {
	return &connector.HistoryError{Reason: "file " + name + " has changed since it was read"}
}

func (s *Source) filesChanged() *connector.HistoryError {
	return &connector.HistoryError{Reason: "files in " + s.cfg.Path + " were changed, deleted or added out of order since the pipeline read them"}
}

// CheckHistory implements connector.HistoryChecker. It detects deleted and changed files. Splits must have been called.
func (s *Source) CheckHistory(ctx context.Context, read map[string]connector.Position, ended map[string]bool) error {
	c := &historyCheck{Source: s}
	if s.cfg.Watch > 0 {
		return c.checkLanes(ctx, read)
	}
	if position, ok := read[sequenceID]; ok && s.cfg.Keyed {
		return c.checkSequence(ctx, position)
	}
	for _, name := range slices.Sorted(maps.Keys(read)) {
		var err error
		if want := versionIn(read[name]); want != nil {
			err = c.checkFiles(ctx, []string{name}, want, fileChanged(name))
		} else if ended[name] && read[name] != nil {
			err = c.checkEnd(ctx, name, read[name])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// matches reports whether the files with the given stamps have a version.
func (c *historyCheck) matches(stamps map[string]uint64, want *version) bool {
	got, stamp := new(version), uint64(0)
	for _, name := range slices.Sorted(maps.Keys(stamps)) {
		if stamp += stamps[name]; c.hashed >= maxCheckedBytes {
			got = nil
			continue
		}
		v, hashed := c.versionOf(name, stamps[name])
		got, c.hashed = got.plus(v), c.hashed+max(hashed, minCheckedBytes)
	}
	if got == nil {
		return stamp == want.Stamp
	}
	return !c.differ(got, want)
}

// checkFiles returns changed unless the files have a version.
func (c *historyCheck) checkFiles(ctx context.Context, names []string, want *version, changed error) (err error) {
	stamps := map[string]uint64{}
	for _, name := range names {
		if stamps[name], err = c.stamp(ctx, name); err != nil {
			return err
		}
	}
	if !c.matches(stamps, want) {
		return changed
	}
	return nil
}

// compressedSuffixes end the names of files in which a reader cannot seek.
var compressedSuffixes = []string{".gz", ".zst", ".bz2", ".xz"}

// checkEnd checks a position without a version. It only detects that the file no longer ends there.
func (c *historyCheck) checkEnd(ctx context.Context, name string, end connector.Position) error {
	if slices.Contains(compressedSuffixes, filepath.Ext(name)) {
		return nil
	}
	r, err := c.openFile(ctx, name, end)
	if err == nil {
		var f connector.Fetch
		for f, err = r.Next(ctx); err == nil && f.Batch == nil && f.Rejected == nil; {
			f, err = r.Next(ctx)
		}
		if f.Batch != nil {
			f.Batch.Release()
		}
		_ = r.Close() // nothing was written
	}
	switch {
	case err == nil, errors.As(err, new(*connector.DataLost)):
		return fileChanged(name)
	case connector.AtEnd(err):
		return nil
	}
	return err
}

func (c *historyCheck) checkSequence(ctx context.Context, position connector.Position) error {
	at, err := parseSequencePosition(position)
	if err != nil || at.Name == "" {
		return err
	}
	current := slices.Index(c.sequence, at.Name)
	if current < at.Before {
		return &connector.HistoryError{Reason: "files that were read from " + c.cfg.Path + " no longer exist"}
	}
	if want := at.total(); want != nil {
		return c.checkFiles(ctx, c.sequence[:current+1], want, c.filesChanged())
	}
	return nil
}

func (c *historyCheck) checkLanes(ctx context.Context, read map[string]connector.Position) error {
	missing, after, want := map[uint64]int{}, "", new(version)
	for _, p := range read {
		b, err := parseLaneBound(p)
		if err != nil {
			return err
		}
		if maps.Copy(missing, b.order); b.After != "" { // earlier names are not recorded
			missing[digestOf(b.After)], after = 1, b.After
		}
		want = want.plus(b.Version)
		for _, f := range b.Open {
			missing[digestOf(f.Name)], want = 1, want.plus(f.Version)
		}
	}
	lister := &Source{cfg: c.cfg, want: c.want, replay: replay{active: true}}
	lister.cfg.Settle = 0
	files := 0
	found, err := lister.find(ctx, "", func(name string, _ *bucket.File) bool {
		digest := digestOf(name)
		if missing[digest] == 0 && name > after {
			return false
		}
		delete(missing, digest)
		files++
		return files <= maxFound
	}, maxFound+1)
	switch {
	case err != nil:
		return err
	case len(missing) > 0:
		return &connector.HistoryError{Reason: fmt.Sprintf("%d files that were read from %s no longer exist", len(missing), c.cfg.Path)}
	case want != nil && files <= maxFound && !c.matches(found.stamps(), want): // more files are left to the replay
		return c.filesChanged()
	}
	return nil
}

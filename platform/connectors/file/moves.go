package file

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// A file has moved if it starts with the part of another file that was read, and that part is no longer under its name. Equal
// contents do not suffice, because a file can be deleted and an equal one can arrive later. One of these must hold too:
//
//   - The files have the same modification time or identity, as after mv or gzip.
//   - The name derives from the original name, as a.json.done and processed/a.json do from a.json.
//   - The original name has a local file that was modified later, as after log rotation.
//
// A local rename always leaves such evidence, so any other local file is new. In a bucket, a move is a copy and a deletion, and
// remote contents are not compared beyond their heads and ETags. A remote file without evidence is therefore uncertain.

// relation is how a file relates to one that was read.
type relation int

const (
	unrelated relation = iota
	uncertain
	moved
)

// original is a file that was read.
type original struct {
	extent
	name   string // empty if the file no longer exists and its name is unknown
	digest uint64
}

// original returns what any lane has read under a name.
func (l *lane) original(name string) original {
	o := original{name: name, digest: digestOf(name)}
	if g, open := l.source.ledgers.Load(int(o.digest % uint64(l.of))); open {
		o.extent, _ = g.(*ledger).get(o.digest)
	}
	return o
}

// earlierNames returns the names from which a name derives by a suffix, a subdirectory or both.
func earlierNames(name string) (names []string) {
	dir, base := path.Split(name)
	parent, _ := path.Split(strings.TrimSuffix(dir, "/"))
	if dir != "" {
		names = append(names, parent+base)
	}
	for i := strings.IndexByte(base, '.') + 1; 0 < i && i < len(base); i++ {
		if strings.IndexByte(".-_~", base[i]) >= 0 {
			names = append(names, dir+base[:i], parent+base[:i])
		}
	}
	return names
}

// isInPlace reports whether a file still has the part that was read.
func (l *lane) isInPlace(o original) (bool, error) {
	if o.name == "" {
		return false, nil
	}
	size, modified, err := l.source.stat(l.ctx, o.name)
	if err == nil && l.source.cfg.Bucket == nil && (size != o.Size || nanos(modified) != o.Modified) {
		var m *prefixMatch
		now, err := l.source.inspect(l.ctx, o.name, listedFile{})
		defer now.close()
		if err == nil {
			m, err = l.source.startsWith(l.ctx, now, o.extent)
		}
		return m != nil, unlessGone(err)
	}
	return err == nil, unlessGone(err)
}

func unlessGone(err error) error {
	if gone(err) {
		return nil
	}
	return err
}

// relate reports whether a file is an original under another name.
func (l *lane) relate(from original, to *currentFile) (relation, error) {
	if from.name == to.name || !hasHead(to.text, from.Head) {
		return unrelated, nil
	}
	derived := slices.Contains(earlierNames(to.name), from.name)
	// A compressor deletes its input last, or keeps it.
	packed := to.Compressed && !from.Compressed && from.name == strings.TrimSuffix(to.name, path.Ext(to.name))
	inPlace, err := l.isInPlace(from)
	if err != nil {
		return unrelated, err
	}
	if l.source.cfg.Bucket != nil {
		switch {
		case !inPlace && from.Metadata == to.Metadata && (derived || inHDFS(to.name)):
			return moved, nil
		case packed, derived && from.Size == to.Size, !inPlace && (derived || from.Size == to.Size || from.Compressed != to.Compressed):
			return uncertain, nil
		}
		return unrelated, nil
	}
	sameTime := to.Modified == from.Modified
	if inPlace && !packed || !sameTime && !derived && (to.Identity == 0 || to.Identity != from.Identity) && !l.wasRotated(from, to) {
		return unrelated, nil
	}
	switch m, err := l.source.startsWith(l.ctx, to, from.extent); {
	case m != nil:
		return moved, nil
	case from.Compressed && sameTime: // its checksum is not that of its text
		return uncertain, err
	default:
		return unrelated, err
	}
}

func (l *lane) wasRotated(from original, to *currentFile) bool {
	if from.name == "" {
		return false
	}
	_, modified, err := l.source.stat(l.ctx, from.name)
	return err == nil && nanos(modified) >= to.Modified
}

// originOf returns the original that a file has moved from, or may have.
func (l *lane) originOf(ctx context.Context, to *currentFile) (best original, found relation, err error) {
	suspect := false
	for _, g := range l.source.ledgers.Range {
		suspect = suspect || g.(*ledger).hasPrefixOf(to.text)
	}
	if !suspect {
		return best, unrelated, nil
	}
	if l.displaced == nil {
		if l.displaced, err = l.displacedFiles(ctx); err != nil {
			return best, unrelated, err
		}
	}
	var originals []original
	for _, name := range earlierNames(to.name) {
		originals = append(originals, l.original(name))
	}
	for head := range prefixHashes(to.text) {
		for _, from := range l.displaced[head] {
			if current, _ := l.ledger.get(from.digest); current == from.extent || !l.owns(from.digest) { // unless it has been adopted
				originals = append(originals, from)
			}
		}
	}
	for _, from := range originals {
		r, err := l.relate(from, to)
		if err != nil || r == moved {
			return from, r, err
		}
		if r > found {
			best, found = from, r
		}
	}
	return best, found, nil
}

// displacedFiles returns the files that any lane has read and that have since been deleted, moved or changed, by their heads. Only
// the digests of their names are stored, so it lists the directory. The result applies to all files of the previous listing.
func (l *lane) displacedFiles(ctx context.Context) (map[uint64][]original, error) {
	if cfg := &l.source.cfg; cfg.Bucket != nil { // a move deletes the original last
		if err := sleep(ctx, max(cfg.Settle-time.Since(l.lastListed), 0)); err != nil {
			return nil, err
		}
	}
	missing, displaced := map[uint64]extent{}, map[uint64][]original{}
	for _, g := range l.source.ledgers.Range {
		g.(*ledger).copyTo(missing)
	}
	_, err := l.source.find(ctx, l.floor, func(name string, remote *bucket.File) bool {
		digest := digestOf(name)
		if e := missing[digest]; e.Head != 0 && remote == nil {
			if now := l.source.details(name, nil); now.size != e.Size || nanos(now.modified) != e.Modified {
				displaced[e.Head] = append(displaced[e.Head], original{e, name, digest})
			}
		}
		delete(missing, digest)
		return false
	}, 1)
	if err != nil {
		return nil, err
	}
	for digest, e := range missing {
		displaced[e.Head] = append(displaced[e.Head], original{extent: e, digest: digest})
	}
	return displaced, nil
}

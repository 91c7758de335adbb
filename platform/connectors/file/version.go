package file

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/record/connector"
)

// maxChecksumBytes is the size of the largest file whose contents are hashed, which takes an extra pass over the file.
const maxChecksumBytes = 4 << 20

// version identifies the contents of a file, so that a backfill can detect a change. The version of a set of files is
// the sum of their versions. Positions of earlier releases have none, which is represented by a nil pointer.
type version struct {
	// Stamp is a hash of the name, size and modification time.
	Stamp uint64 `json:"stamp"`
	// Checksum is a hash of the name and contents. It equals Stamp for a file that is large, remote or unreadable.
	Checksum uint64 `json:"checksum"`
}

// plus returns the sum of two versions, or nil if either is unknown.
func (v *version) plus(w *version) *version {
	if v == nil || w == nil {
		return nil
	}
	return &version{v.Stamp + w.Stamp, v.Checksum + w.Checksum}
}

// differ reports whether two versions are known to produce different rows.
func (s *Source) differ(v, w *version) bool {
	return v != nil && w != nil && (v.Checksum != w.Checksum || v.Stamp != w.Stamp && slices.Contains(s.cfg.Metadata, MetaTime))
}

func stampOf(name string, size int64, modified time.Time) uint64 {
	return digestOf(fmt.Sprint(size, " ", modified.UnixMilli(), " ", name))
}

// stamp returns the current stamp of a file.
func (s *Source) stamp(ctx context.Context, name string) (uint64, error) {
	size, modified, err := s.stat(ctx, name)
	return stampOf(name, size, modified), err
}

// stat returns the size and the modification time of a file.
func (s *Source) stat(ctx context.Context, name string) (int64, time.Time, error) {
	if s.cfg.Bucket != nil {
		f, err := s.cfg.Bucket.Stat(ctx, s.key(name))
		return f.SizeBytes, f.Modified, err
	}
	info, err := s.cfg.Files.Stat(name)
	if err != nil {
		return 0, time.Time{}, err
	}
	return info.Size(), info.ModTime(), nil
}

// versionOf returns the version of a file with the given stamp, and the number of bytes that it has hashed.
func (s *Source) versionOf(name string, stamp uint64) (v *version, hashed int64) {
	v = &version{stamp, stamp}
	if s.cfg.Bucket != nil {
		return v, 0
	}
	if info, err := s.cfg.Files.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > maxChecksumBytes {
		return v, 0
	}
	f, err := s.cfg.Files.Open(name)
	if err != nil {
		return v, 0 // the reader reports the error
	}
	defer f.Close()
	hash := xxhash.NewWithSeed(digestOf(name))
	if hashed, err = io.Copy(hash, io.LimitReader(f, maxChecksumBytes)); err == nil {
		v.Checksum = hash.Sum64()
	}
	return v, hashed
}

// versionIn returns the version in the position of a versionedReader.
func versionIn(position []byte) *version {
	var p struct {
		Version *version `json:"version"`
	}
	if json.Unmarshal(position, &p) != nil {
		return nil // the reader reports an invalid position
	}
	return p.Version
}

// versionedReader adds a field to the positions in a file: the version that the file had when reading started.
type versionedReader struct {
	connector.Reader
	prefix []byte // replaces the opening brace of a position
}

// openVersioned opens a file that is not in a watched directory.
func (s *Source) openVersioned(ctx context.Context, name string, after connector.Position) (connector.Reader, error) {
	v := versionIn(after)
	if after == nil && (name != Stdio || s.cfg.Bucket != nil) {
		stamp, err := s.stamp(ctx, name) // before the file is opened, so that a concurrent replacement counts as a change
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", name, lasting(err))
		}
		v, _ = s.versionOf(name, stamp)
	}
	if s.replay.verify && s.differ(v, versionIn(s.replay.read[name])) {
		return nil, fileChanged(name)
	}
	r, err := s.openFile(ctx, name, after)
	if err != nil || v == nil {
		return r, err
	}
	return &versionedReader{r, fmt.Appendf(nil, `{"version":{"stamp":%d,"checksum":%d},`, v.Stamp, v.Checksum)}, nil
}

// Next implements connector.Reader.
func (r *versionedReader) Next(ctx context.Context) (connector.Fetch, error) {
	f, err := r.Reader.Next(ctx)
	if f.After != nil {
		f.After = slices.Concat(r.prefix, f.After[1:])
	}
	return f, err
}

// Position implements connector.Reader.
func (r *versionedReader) Position() connector.Position {
	return slices.Concat(r.prefix, r.Reader.Position()[1:])
}

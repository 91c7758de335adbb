package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Limits on scanning a directory for new files.
const (
	maxFound     = 50_000 // files that are listed ahead of reading; a directory can have millions
	entriesAtOne = 1024   // directory entries that are read at a time
)

// The splits of a watched directory are lanes. A name is assigned to a lane by its digest, so split names are independent
// of files.

// sharedDirectory implements connector.SplitAssigner for a source with several lanes. A rename can move a file to another lane,
// which must then find it in the first one's ledger, so one task reads all of them. They still decode concurrently.
type sharedDirectory struct{ *Source }

// Hooks implements connector.HookProvider.
func (d sharedDirectory) Hooks() connector.SourceHooks {
	hooks := d.Source.Hooks()
	hooks.Assigner = d
	return hooks
}

func (sharedDirectory) Restore([]string)                {}
func (sharedDirectory) Excludes(string) bool            { return false }
func (sharedDirectory) Assign(connector.Split, int) int { return 0 }

func laneID(number, of int) string { return fmt.Sprintf("lane %d of %d", number+1, of) }

func parseLane(id string) (number, of int, ok bool) {
	var rest string
	n, err := fmt.Sscanf(id+" .", "lane %d of %d %s", &number, &of, &rest)
	return number - 1, of, err == nil && n == 3 && rest == "." && number >= 1 && number <= of
}

// lanes lists the lanes, after checking that the directory is accessible.
func (s *Source) lanes(ctx context.Context) ([]connector.Split, error) {
	_, err := s.find(ctx, "", anyName, 1)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("file source: the watched directory %s does not exist", s.want.folder())
	case bucket.Refused(err):
		return nil, fmt.Errorf("file source: %w: %w", connector.ErrPermanent, err)
	case err != nil:
		return nil, fmt.Errorf("file source %s: %w", s.cfg.Path, err)
	}
	splits := make([]connector.Split, s.cfg.Lanes)
	for i := range splits {
		splits[i].ID = laneID(i, s.cfg.Lanes)
	}
	return splits, nil
}

// nameFilter selects the files of a listing. remote is nil for a local file, whose listing has only names.
type nameFilter func(name string, remote *bucket.File) bool

func anyName(string, *bucket.File) bool { return true }

// find lists the new, complete files. In a bucket, it lists only the names that follow after.
func (s *Source) find(ctx context.Context, after string, isNew nameFilter, most int) (candidates, error) {
	if s.cfg.Bucket != nil {
		return s.inBucket(ctx, after, isNew, most)
	}
	found := candidates{cfg: &s.cfg, limit: most, replay: s.replay.active}
	folders := []string{s.want.folder()}
	for len(folders) > 0 && !found.full() {
		folder := folders[len(folders)-1]
		folders = folders[:len(folders)-1]
		err := eachEntry(ctx, s.cfg.Files, folder, func(name string, mode fs.FileMode) error {
			if mode.IsDir() {
				folders = append(folders, name+"/")
				return nil
			}
			if mode&fs.ModeSymlink != 0 && found.link == "" && s.want.mayContain(name) && s.leavesDirectory(name) {
				found.link = name
			}
			if found.full() || !s.want.has(name) || !isNew(name, nil) {
				return nil
			}
			switch info, err := s.cfg.Files.Stat(name); {
			case errors.Is(err, connector.ErrPermanent):
				found.add(name, listedFile{}) // access is denied, which opening the file reports as a dead letter
			case err == nil && info.Mode().IsRegular(): // otherwise it was deleted, or is a broken link
				found.addIfComplete(name, listedFile{size: info.Size(), modified: info.ModTime(), info: info})
			}
			return nil
		})
		if err != nil && (folder == s.want.folder() || !errors.Is(err, fs.ErrNotExist)) {
			return candidates{}, err
		}
	}
	found.cut = found.full()
	found.finish()
	return found, nil
}

// eachEntry visits the entries of a directory of any size, except for hidden ones.
func eachEntry(ctx context.Context, files connector.Files, folder string, visit func(name string, mode fs.FileMode) error) error {
	from := folder
	if from == "" {
		from = "."
	}
	d, err := files.Open(from)
	if err != nil {
		return err
	}
	defer d.Close()
	for ctx.Err() == nil {
		entries, err := d.ReadDir(entriesAtOne)
		for _, e := range entries {
			if unlisted(e.Name(), e.IsDir()) {
				continue
			}
			if err := visit(folder+e.Name(), e.Type()); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// inBucket is find for a bucket or HDFS. Unlike a bucket, HDFS also lists files that are being written.
func (s *Source) inBucket(ctx context.Context, after string, isNew nameFilter, most int) (candidates, error) {
	root, found := s.cfg.Bucket.Root(), candidates{cfg: &s.cfg, limit: most, replay: s.replay.active}
	for f, err := range s.cfg.Bucket.List(ctx, s.want.prefix, strings.TrimPrefix(after, root)) {
		switch {
		case err != nil:
			return candidates{}, err
		case strings.HasSuffix(f.Key, "/") || !s.want.has(f.Key) || !isNew(root+f.Key, &f):
			continue
		case s.cfg.Watch > 0 && inHDFS(root):
			found.addIfComplete(root+f.Key, listedObject(&f))
		default:
			found.add(root+f.Key, listedObject(&f))
		}
		if found.cut = len(found.names) >= most; found.cut {
			break
		}
	}
	found.finish()
	return found, nil
}

func listedObject(f *bucket.File) listedFile {
	return listedFile{size: f.SizeBytes, modified: f.Modified, metadata: remoteMetadata(f)}
}

// Settle implements connector.SourceHooks.Settle. If the number of lanes has changed, it
// redistributes the files that were read.
func (s *Source) Settle(_ context.Context, at map[string]connector.Position) map[string]connector.Position {
	if s.cfg.Watch <= 0 {
		return at
	}
	lanes := make([]lanePosition, s.cfg.Lanes)
	dealt, total := false, new(version)
	for id, position := range at {
		_, of, ok := parseLane(id)
		p, err := parseLanePosition(position)
		if !ok || err != nil || of == s.cfg.Lanes {
			return at // opening the lane reports the error
		}
		dealt, total = true, total.plus(p.Version)
		for i := 0; i+nameBytes <= len(p.Files); i += nameBytes {
			to := &lanes[digestAt(p.Files, i)%uint64(len(lanes))]
			to.Files = append(to.Files, p.Files[i:i+nameBytes]...)
		}
		for digest, e := range entries(p.Ledger) {
			to := &lanes[digest%uint64(len(lanes))]
			to.Ledger = appendEntry(to.Ledger, digest, e)
		}
		for _, f := range p.Open {
			to := &lanes[digestOf(f.Name)%uint64(len(lanes))]
			to.Open = append(to.Open, f)
		}
	}
	if !dealt {
		return at
	}
	out := make(map[string]connector.Position, len(lanes))
	for i, l := range lanes {
		if l.Version, l.Redistributed = new(version), true; i == 0 || total == nil {
			l.Version = total
		}
		out[laneID(i, len(lanes))] = l.encode()
	}
	return out
}

package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/apache/iceberg-go/catalog/rest"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// OpenBucket opens a bucket. Lent contains the properties that the catalog vended, such as
// s3.endpoint and s3.access-key-id.
type OpenBucket func(name string, lent map[string]string) (*bucket.Files, error)

// places reads and writes the files of a table, in buckets or on this machine.
type places struct {
	bucket OpenBucket
	local  connector.Files
	limits bucket.Limits                                                      // for Google and Azure storage
	sign   func(r *http.Request, region string, lent map[string]string) error // nil without access delegation

	mu          sync.Mutex
	lent        map[string]string
	credentials []rest.StorageCredential
	open        map[string]*bucket.Files
}

// lend sets the latest storage properties and credentials from the catalog.
func (p *places) lend(lent map[string]string, credentials ...rest.StorageCredential) {
	p.mu.Lock()
	defer p.mu.Unlock()
	same := func(a, b rest.StorageCredential) bool { return a.Prefix == b.Prefix && maps.Equal(a.Config, b.Config) }
	if p.open == nil || !maps.Equal(p.lent, lent) || !slices.EqualFunc(p.credentials, credentials, same) {
		p.lent, p.credentials, p.open = lent, credentials, map[string]*bucket.Files{}
	}
}

// split returns the scheme, the bucket and the key of a location. For a local file, name is empty and rest is its path.
func split(location string) (scheme, name, rest string, err error) {
	scheme, rest, found := strings.Cut(location, ":")
	switch {
	case !found || strings.HasPrefix(location, "/"):
		return "", "", location, nil
	case scheme == "file":
		return "", "", "/" + strings.TrimLeft(rest, "/"), nil
	case slices.Contains([]string{"s3", "s3a", "s3n", "gs", "abfs", "abfss", "wasb", "wasbs"}, scheme):
		if name, rest, _ = strings.Cut(strings.TrimPrefix(rest, "//"), "/"); name != "" {
			return scheme, name, rest, nil
		}
	}
	return "", "", "", fmt.Errorf("%w: table locations with the scheme %s:// are not supported: expected s3://, gs://, abfss:// or a local directory", connector.ErrPermanent, scheme)
}

func (p *places) of(location string) (*bucket.Files, string, error) {
	scheme, name, rest, err := split(location)
	if err != nil {
		return nil, "", err
	}
	if name == "" {
		return nil, rest, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	credential := credentialFor(p.credentials, location)
	key := fmt.Sprint(scheme, "://", name, "/", credential)
	files := p.open[key]
	if files == nil {
		lent := map[string]string{}
		if maps.Copy(lent, p.lent); credential >= 0 {
			maps.Copy(lent, p.credentials[credential].Config)
		}
		if files, err = p.openStorage(scheme, name, lent); err != nil {
			return nil, "", fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
		if p.open == nil {
			p.open = map[string]*bucket.Files{}
		}
		p.open[key] = files
	}
	return files, rest, nil
}

// sameDirectory reports whether two locations are spellings of one directory, or local links to it.
func (p *places) sameDirectory(a, b string) bool {
	_, bucketA, pathA, errA := split(a)
	_, bucketB, pathB, errB := split(b)
	if errA != nil || errB != nil || bucketA != bucketB {
		return false
	}
	if same := filepath.Clean(pathA) == filepath.Clean(pathB); same || bucketA != "" {
		return same
	}
	stat := func(path string) fs.FileInfo {
		directory, err := p.local.Open(path)
		if err != nil {
			return nil
		}
		defer directory.Close()
		info, _ := directory.Stat() // nil equals no file
		return info
	}
	return os.SameFile(stat(pathA), stat(pathB))
}

// maxMetadataBytes bounds a file that is read.
const maxMetadataBytes = 512 << 20

// read returns the content of a file, or blob.ErrNotFound.
func (p *places) read(ctx context.Context, location string) ([]byte, error) {
	files, path, err := p.of(location)
	if err != nil {
		return nil, err
	}
	var from io.ReadCloser
	if files == nil {
		if from, err = p.local.Open(path); errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w: %w", blob.ErrNotFound, err)
		}
	} else {
		from, err = files.Open(ctx, path, 0)
	}
	if err != nil {
		return nil, lasting(err)
	}
	defer func() { _ = from.Close() }()
	text, err := io.ReadAll(io.LimitReader(from, maxMetadataBytes+1))
	if err == nil && len(text) > maxMetadataBytes {
		err = fmt.Errorf("%w: %s exceeds the limit of %d MiB; expire old snapshots and rewrite the table's manifests", connector.ErrPermanent, location, maxMetadataBytes>>20)
	}
	return text, err
}

// readRange returns a part of a file.
func (p *places) readRange(ctx context.Context, location string, offset, length int64) ([]byte, error) {
	files, path, err := p.of(location)
	if err != nil {
		return nil, err
	}
	var from io.Reader
	if files == nil {
		file, err := p.local.Open(path)
		if err != nil {
			return nil, lasting(err)
		}
		defer file.Close()
		from = io.NewSectionReader(file, offset, length)
	} else {
		part, err := files.OpenRange(ctx, path, offset, length)
		if err != nil {
			return nil, lasting(err)
		}
		defer part.Close()
		from = part
	}
	content := make([]byte, length)
	_, err = io.ReadFull(from, content)
	return content, err
}

// list returns the names of the files in a directory, which need not exist.
func (p *places) list(ctx context.Context, directory string) (names []string, err error) {
	files, path, err := p.of(directory)
	if err != nil {
		return nil, err
	}
	if files == nil {
		entries, err := p.local.ReadDir(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, lasting(err)
		}
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names, nil
	}
	for f, err := range files.List(ctx, path+"/", "") {
		if errors.Is(err, blob.ErrNotFound) {
			break
		}
		if err != nil {
			return nil, lasting(err)
		}
		names = append(names, strings.TrimPrefix(f.Key, path+"/"))
	}
	return names, nil
}

// create atomically writes a new file. It returns blob.ErrExists if the file exists.
func (p *places) create(ctx context.Context, location string, content []byte) error {
	files, path, err := p.of(location)
	if err != nil {
		return err
	}
	if files != nil {
		return lasting(files.Create(ctx, path, content))
	}
	return lasting(p.aside(path, content, func(temp string) error {
		err := p.local.Link(temp, path) // fails if the file exists
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%w: %s", blob.ErrExists, path)
		}
		return err
	}))
}

// replace writes a file, whether or not it exists.
func (p *places) replace(ctx context.Context, location string, content []byte) error {
	files, path, err := p.of(location)
	if err != nil {
		return err
	}
	if files != nil {
		return files.Replace(ctx, path, content)
	}
	return p.aside(path, content, func(temp string) error { return p.local.Rename(temp, path) })
}

// aside writes a file under a temporary name, and calls place to give it its final name.
func (p *places) aside(path string, content []byte, place func(temp string) error) (err error) {
	folder := filepath.Dir(path)
	if err := p.local.MkdirAll(folder); err != nil {
		return err
	}
	f, temp, err := p.local.CreateTemp(folder, ".in-progress-")
	if err != nil {
		return err
	}
	defer func() { _ = p.local.Remove(temp) }() // after a rename, the name no longer exists
	if _, err = f.Write(content); err == nil {
		err = errors.Join(f.Chmod(0o644), f.Sync())
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err = place(temp); err != nil && !errors.Is(err, blob.ErrExists) {
		return err
	}
	return cmp.Or(p.local.SyncDir(folder), err) // an earlier attempt may have placed the file without syncing it
}

// remove deletes a file and ignores errors, because a leftover file is harmless.
func (p *places) remove(ctx context.Context, location string) {
	files, path, err := p.of(location)
	switch {
	case err != nil:
	case files != nil:
		_ = files.Remove(ctx, path)
	default:
		_ = p.local.Remove(path)
	}
}

// lasting marks the errors that require manual intervention as permanent.
func lasting(err error) error {
	if errors.Is(err, fs.ErrPermission) || bucket.Refused(err) {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	return err
}

package runtimes

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
)

const (
	maxDownloadBytes = 256 << 20
	downloadTimeout  = 30 * time.Minute
	responseTimeout  = time.Minute
)

// MirrorVariable names the environment variable with the URL of a directory that contains all packages.
const MirrorVariable = "WEIR_RUNTIME_MIRROR"

// ErrChecksum is returned if a downloaded package does not have the expected checksum.
var ErrChecksum = errors.New("checksum mismatch")

// download is a package with a pinned checksum.
type download struct {
	urls   []string // of identical files, in the order of preference
	sha256 string
	root   string // the top-level directory in the archive, if it has one
}

func (d download) name() string { return path.Base(d.urls[0]) }

// sources returns the URLs to try, in order. A mirror replaces all others.
func (d download) sources() []string {
	if mirror := os.Getenv(MirrorVariable); mirror != "" {
		return []string{strings.TrimSuffix(mirror, "/") + "/" + d.name()}
	}
	return d.urls
}

// fetch returns the path of the verified package. Unless the package is cached, fetch downloads it from the first source
// that has a file with the right checksum.
func (b *builder) fetch(ctx context.Context, d download) (string, error) {
	file := filepath.Join(b.downloads, d.name())
	if d.verify(file) == nil {
		return file, nil
	}
	partial := filepath.Join(b.work, d.name()+".partial")
	var failures []error
	for _, source := range d.sources() {
		u, err := url.Parse(source)
		if err != nil || u.Host == "" {
			return "", fmt.Errorf("invalid %s: expected an http or https URL", MirrorVariable) // its value can contain a password
		}
		b.progress("downloading " + d.name() + " from " + u.Host)
		if err = get(ctx, source, partial); err == nil {
			err = d.verify(partial)
		}
		if err == nil {
			return file, os.Rename(partial, file)
		}
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		failures = append(failures, fmt.Errorf("  %s: %w", u.Redacted(), err))
	}
	return "", fmt.Errorf("cannot download %s; set %s to a server that has the file, or copy the file to %s:\n%w", d.name(), MirrorVariable, b.downloads, errors.Join(failures...))
}

func get(ctx context.Context, source, file string) error {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, source, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept-Encoding", "identity") // a .tar.gz must not be decompressed in transit
	unanswered := time.AfterFunc(responseTimeout, cancel)
	resp, err := http.DefaultClient.Do(req)
	if !unanswered.Stop() && err != nil {
		return fmt.Errorf("no response within %s", responseTimeout)
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP status %s", resp.Status)
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, io.LimitReader(resp.Body, maxDownloadBytes))
	return errors.Join(err, f.Close())
}

func (d download) verify(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return err
	}
	if got := hex.EncodeToString(h.Sum(nil)); got != d.sha256 {
		return fmt.Errorf("%w: expected SHA-256 %s, got %s", ErrChecksum, d.sha256, got)
	}
	return nil
}

package runtimes

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// unpack fetches a package, extracts it unless the work directory already contains it, and returns its root directory.
func (b *builder) unpack(ctx context.Context, d download) (string, error) {
	dir := filepath.Join(b.work, "package-"+d.sha256[:16])
	root := filepath.Join(dir, d.root)
	if _, err := os.Stat(dir); err == nil {
		return root, nil
	}
	file, err := b.fetch(ctx, d)
	if err != nil {
		return "", err
	}
	b.progress("unpacking " + d.name())
	partial, err := os.MkdirTemp(b.work, "partial-")
	if err != nil {
		return "", err
	}
	if err := extract(file, partial); err != nil {
		return "", fmt.Errorf("unpack %s: %w", d.name(), err)
	}
	return root, os.Rename(partial, dir)
}

// extract writes the regular files of a wheel, a conda package or a compressed tar file to dir.
func extract(file, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if ext := filepath.Ext(file); ext != ".whl" && ext != ".conda" {
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer f.Close()
		return extractTar(root, ext, bufio.NewReader(f))
	}
	z, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer z.Close()
	for _, f := range z.File {
		if !f.Mode().IsRegular() {
			continue
		}
		r, err := f.Open()
		if err != nil {
			return err
		}
		if payload, _ := path.Match("pkg-*.tar.zst", f.Name); payload {
			err = extractTar(root, ".zst", r)
		} else {
			err = writeFile(root, f.Name, f.Mode(), r)
		}
		if err := errors.Join(err, r.Close()); err != nil {
			return err
		}
	}
	return nil
}

func extractTar(root *os.Root, compression string, r io.Reader) (err error) {
	switch compression {
	case ".gz":
		r, err = gzip.NewReader(r)
	case ".xz":
		r, err = xz.NewReader(r)
	default:
		r, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) // starts no goroutines, so it needs no Close
	}
	if err != nil {
		return err
	}
	for archive := tar.NewReader(r); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && h.Typeflag == tar.TypeReg {
			err = writeFile(root, h.Name, h.FileInfo().Mode(), archive)
		}
		if err != nil {
			return err
		}
	}
}

func writeFile(root *os.Root, name string, mode fs.FileMode, r io.Reader) error {
	if err := root.MkdirAll(filepath.Dir(name), 0o750); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode.Perm()|0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}

package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
)

// This file finds and expires the numbered metadata files of a table without a catalog.

const metadataSuffix = ".metadata.json"

// hinted returns the metadata file that version-hint.text names. The error is blob.ErrNotFound if the hint is missing
// or empty, or if that file has been deleted.
func (f *folder) hinted(ctx context.Context) (text []byte, version int, err error) {
	hint, err := f.files.read(ctx, f.hint())
	if err != nil {
		return nil, 0, err
	}
	if hint = bytes.TrimSpace(hint); len(hint) == 0 {
		return nil, 0, blob.ErrNotFound
	}
	if version, err = strconv.Atoi(string(hint)); err != nil {
		return nil, 0, f.managedByCatalog()
	}
	text, err = f.files.read(ctx, f.name(version))
	return text, version, err
}

// newest returns the metadata file with the highest version in the directory. The error is errNoTable only if the
// directory has no trace of a table, so that a new table is never created on top of an existing one.
func (f *folder) newest(ctx context.Context) (text []byte, version int, err error) {
	names, err := f.files.list(ctx, f.root+"/metadata")
	if err != nil {
		return nil, 0, err
	}
	compressed, foreign, remains := 0, false, ""
	for _, name := range names {
		plain := strings.Replace(name, ".gz", "", 1)
		switch n, numbered := versionOf(plain); {
		case numbered && plain == name:
			version = max(version, n)
		case numbered:
			compressed = max(compressed, n)
		case strings.HasSuffix(plain, metadataSuffix):
			foreign = true
		case strings.HasSuffix(name, ".avro"), name == path.Base(f.hint()):
			remains = name
		}
	}
	switch {
	case compressed > version:
		return nil, 0, errCompressed
	case foreign:
		return nil, 0, f.managedByCatalog()
	case version == 0 && remains != "":
		return nil, 0, fmt.Errorf("%w: %s/metadata contains %s but no metadata file: restore the file, or delete the directory to create a new table", connector.ErrPermanent, f.root, remains)
	}
	// Version 1 is always tried, because some stores list a new file only after a delay.
	if text, err = f.files.read(ctx, f.name(max(version, 1))); version == 0 && errors.Is(err, blob.ErrNotFound) {
		return nil, 0, errNoTable
	}
	return text, max(version, 1), err
}

var errCompressed = fmt.Errorf("%w: compressed table metadata is not supported: set write.metadata.compression-codec to none", connector.ErrPermanent)

func (f *folder) managedByCatalog() error {
	return fmt.Errorf("%w: the table in %s is managed by a catalog: set the catalog and table options", connector.ErrPermanent, f.root)
}

// versionOf returns N for the file name vN.metadata.json.
func versionOf(name string) (int, bool) {
	number, prefixed := strings.CutPrefix(name, "v")
	number, suffixed := strings.CutSuffix(number, metadataSuffix)
	n, err := strconv.Atoi(number)
	return n, prefixed && suffixed && err == nil && n > 0
}

// confirm checks a commit whose metadata file has just been created. Creating version N+1 also succeeds if that
// version has expired or the table was replaced; version N is then missing or different, and the file is withdrawn.
func (f *folder) confirm(ctx context.Context, base *metadata) error {
	text, err := f.files.read(ctx, f.name(base.version))
	if err != nil && !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	if bytes.Equal(text, base.text) {
		return nil
	}
	if err == nil { // a file that was edited in place still belongs to the same table
		if now, err := readMetadata(text); err == nil && now.uuid == base.uuid {
			return nil
		}
	}
	f.files.remove(ctx, f.name(base.version+1))
	return errConflict
}

// expire deletes the files of entries that have left the metadata log, oldest first, if the table enables that.
func (f *folder) expire(ctx context.Context, before, after table.Metadata) {
	if !strings.EqualFold(after.Properties()[table.MetadataDeleteAfterCommitEnabledKey], "true") {
		return
	}
	kept := slices.Collect(after.PreviousFiles())
	for entry := range before.PreviousFiles() {
		if version, ok := versionOf(path.Base(entry.MetadataFile)); ok && !slices.Contains(kept, entry) {
			f.files.remove(ctx, f.name(version))
		}
	}
}

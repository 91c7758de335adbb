package iceberg

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxTableFiles limits the data and delete files of a snapshot that is listed, because their entries are held in memory.
const maxTableFiles = 1_000_000

// tableStore accesses the metadata and the files of one table. One goroutine at a time reads manifests through it.
type tableStore struct {
	name    string // for messages
	catalog tableCatalog
	files   *places
	cached  map[string][]apache.ManifestEntry // the manifests of the snapshot that was listed last
}

func newTableStore(cfg *Config) tableStore {
	t := tableStore{files: &places{bucket: cfg.Bucket, limits: cfg.Limits, local: cfg.Files}}
	if cfg.Catalog != nil {
		t.name, t.catalog = "table "+cfg.Catalog.Table, newRESTCatalog(*cfg.Catalog, cfg.Location, t.files)
	} else {
		root := strings.TrimSuffix(cfg.Location, "/")
		t.name, t.catalog = "table "+root, &folder{root: root, files: t.files}
	}
	return t
}

// decodeList decodes a manifest list. The library panics on some corrupt files.
func decodeList(text []byte) (all []apache.ManifestFile, err error) {
	err = panics.Catch(func() (err error) {
		all, err = apache.ReadManifestList(bytes.NewReader(text))
		return err
	})
	return all, err
}

// decodeManifest decodes the live entries of a manifest; see decodeList.
func decodeManifest(manifest apache.ManifestFile, text []byte) (all []apache.ManifestEntry, err error) {
	err = panics.Catch(func() (err error) {
		if text, err = withFixedTypesDefined(text); err != nil {
			return err
		}
		all, err = apache.ReadManifest(manifest, bytes.NewReader(text), true)
		return err
	})
	return all, err
}

// manifests returns the manifest list of a snapshot, which is nil for an empty table.
func (t *tableStore) manifests(ctx context.Context, s *table.Snapshot) (all []apache.ManifestFile, err error) {
	if s == nil {
		return nil, nil
	}
	if s.ManifestList == "" {
		return nil, fmt.Errorf("%w: snapshot %d has no manifest list, and manifests in the table metadata are not supported; commit to the table with a newer engine", connector.ErrPermanent, s.SnapshotID)
	}
	text, err := t.files.read(ctx, s.ManifestList)
	if err == nil {
		all, err = decodeList(text)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifest list of snapshot %d: %w", s.SnapshotID, err)
	}
	return all, nil
}

// entries returns the live entries of a manifest.
func (t *tableStore) entries(ctx context.Context, manifest apache.ManifestFile) (all []apache.ManifestEntry, err error) {
	if all, ok := t.cached[manifest.FilePath()]; ok {
		return all, nil
	}
	text, err := t.files.read(ctx, manifest.FilePath())
	if err == nil {
		all, err = decodeManifest(manifest, text)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read manifest %s: %w", manifest.FilePath(), err)
	}
	return all, nil
}

// liveFile is a data or delete file of a snapshot.
type liveFile struct {
	apache.DataFile
	sequence int64
	manifest string // empty for a file that is being added
}

// liveFiles returns the files of a snapshot in the order of its manifests.
func (t *tableStore) liveFiles(ctx context.Context, s *table.Snapshot) (files []liveFile, err error) {
	manifests, err := t.manifests(ctx, s)
	if err != nil {
		return nil, err
	}
	read := make(map[string][]apache.ManifestEntry, len(manifests))
	for _, manifest := range manifests {
		path := manifest.FilePath()
		if read[path], err = t.entries(ctx, manifest); err != nil {
			return nil, err
		}
		for _, e := range read[path] {
			files = append(files, liveFile{e.DataFile(), e.SequenceNum(), path})
		}
		if len(files) > maxTableFiles {
			return nil, fmt.Errorf("%w: the table has more than %d files: compact it with another engine", connector.ErrPermanent, maxTableFiles)
		}
	}
	t.cached = read
	return files, nil
}

// manifestSpec returns a partition spec with field names that are valid in a manifest.
func (m *metadata) manifestSpec(id int) (apache.PartitionSpec, error) {
	fields, err := m.spec(id)
	for i := range fields {
		fields[i].Name = avroName(fields[i].Name)
	}
	return apache.NewPartitionSpecID(id, fields...), err
}

// avroName escapes the characters that Avro does not allow in a name, as Iceberg's Java library does. The Go library
// uses the names of partition fields unchanged.
func avroName(name string) string {
	var b strings.Builder
	for i, r := range name {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r == '_', i > 0 && r >= '0' && r <= '9':
			b.WriteRune(r)
		case r >= '0' && r <= '9':
			b.WriteString("_" + string(r))
		default:
			fmt.Fprintf(&b, "_x%X", r)
		}
	}
	return b.String()
}

// dataFiles describes the uploaded files of p for a manifest.
func (p *prepared) dataFiles(m *metadata) ([]apache.DataFile, error) {
	columns, err := m.schema(p.Schema)
	if err != nil {
		return nil, err
	}
	spec, err := m.manifestSpec(p.Spec)
	if err != nil {
		return nil, err
	}
	fields, files := spec.PartitionType(columns).FieldList, make([]apache.DataFile, len(p.Files))
	for i := range p.Files {
		partition := map[int]any{}
		for k, single := range singleValues(p.Files[i].Partition) {
			if partition[fields[k].ID] = nil; single != nil {
				literal, err := apache.LiteralFromBytes(fields[k].Type, single)
				if err != nil {
					return nil, fmt.Errorf("%w: partition field %s: %w", connector.ErrUnpublishable, fields[k].Name, err)
				}
				partition[fields[k].ID] = literal.Any()
			}
		}
		if files[i], err = p.Files[i].describe(spec, apache.EntryContentData, partition); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// describe returns the manifest's description of a stored file.
func (f *made) describe(spec apache.PartitionSpec, content apache.ManifestEntryContent, partition map[int]any) (apache.DataFile, error) {
	b, err := apache.NewDataFileBuilder(spec, content, f.path, apache.ParquetFile, partition, nil, nil, f.Rows, f.Size)
	if err != nil {
		return nil, err
	}
	sizes, values, nulls, lower, upper := map[int]int64{}, map[int]int64{}, map[int]int64{}, map[int][]byte{}, map[int][]byte{}
	for _, c := range f.Columns {
		sizes[c.ID], values[c.ID], nulls[c.ID] = c.Bytes, c.Values, c.Nulls
		if c.Lower != nil {
			lower[c.ID] = c.Lower
		}
		if c.Upper != nil {
			upper[c.ID] = c.Upper
		}
	}
	return b.ColumnSizes(sizes).ValueCounts(values).NullValueCounts(nulls).LowerBoundValues(lower).UpperBoundValues(upper).SplitOffsets(f.Groups).Build(), nil
}

package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	apache "github.com/apache/iceberg-go"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// manifestWriter encodes a manifest.
//
// The library gives all decimal types the same Avro name, so it cannot encode a partition tuple with two of them.
// Such a tuple is divided into segments with one named type each. The library encodes a manifest per segment, and
// joinSegments combines them. Most partition specs have a single segment.
type manifestWriter struct {
	fields   []apache.PartitionField
	segments []*manifestSegment
}

type manifestSegment struct {
	*apache.ManifestWriter
	file bytes.Buffer
}

func newManifestWriter(m *metadata, kind manifestKind, snapshot int64) (*manifestWriter, error) {
	spec, err := m.manifestSpec(int(kind.spec))
	if err != nil {
		return nil, err
	}
	w, columns := &manifestWriter{}, m.CurrentSchema()
	groups, named := [][]apache.PartitionField{nil}, false
	for i, f := range spec.PartitionType(columns).FieldList {
		switch f.Type.(type) {
		case apache.DecimalType, apache.FixedType, apache.UUIDType:
			if named {
				groups = append(groups, nil)
			}
			named = true
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], spec.Field(i))
	}
	for _, fields := range groups {
		s := &manifestSegment{}
		s.ManifestWriter, err = apache.NewManifestWriter(formatVersion, &s.file, apache.NewPartitionSpecID(spec.ID(), fields...), columns, snapshot,
			apache.WithManifestWriterContent(kind.content))
		if err != nil {
			return nil, err
		}
		w.segments = append(w.segments, s)
	}
	w.fields = slices.Concat(groups...)
	return w, nil
}

// write appends an entry with one of the library's methods Add, Existing and Delete.
func (w *manifestWriter) write(method func(*apache.ManifestWriter, apache.ManifestEntry) error, e apache.ManifestEntry) error {
	for _, s := range w.segments {
		if err := method(s.ManifestWriter, e); err != nil {
			return err
		}
	}
	return nil
}

// finish returns the manifest's entry for the manifest list, and the content of its file.
func (w *manifestWriter) finish(path string) (manifest apache.ManifestFile, file []byte, err error) {
	var summaries []apache.FieldSummary
	for _, s := range w.segments {
		if err := s.Close(); err != nil {
			return nil, nil, err
		}
		if manifest, err = s.ToManifestFile(path, int64(s.file.Len())); err != nil {
			return nil, nil, err
		}
		summaries = append(summaries, manifest.Partitions()...)
	}
	if len(w.segments) == 1 {
		file, err = withFixedTypesDefined(w.segments[0].file.Bytes())
	} else {
		file, err = w.joinSegments()
	}
	return withSummaries(manifest, int64(len(file)), summaries), file, err
}

// joinSegments returns a manifest file whose partition tuples contain the fields of all segments.
func (w *manifestWriter) joinSegments() ([]byte, error) {
	var file bytes.Buffer
	out, err := w.joinHeaders(&file)
	if err != nil {
		return nil, err
	}
	// Decimals are copied as bytes, because the truncate transform can return a value that exceeds their precision.
	rawDecimals := ocf.WithSchemaOpts(avro.WithCustomType(avro.CustomType{LogicalType: decimalType}))
	readers := make([]*ocf.Reader, len(w.segments))
	for i, s := range w.segments {
		if readers[i], err = ocf.NewReader(&s.file, rawDecimals); err != nil {
			return nil, err
		}
	}
	for {
		entry, err := joinEntries(readers)
		if errors.Is(err, io.EOF) {
			err = out.Close()
			return file.Bytes(), err
		}
		if err != nil {
			return nil, err
		}
		if err := out.Encode(entry); err != nil {
			return nil, err
		}
	}
}

func (w *manifestWriter) joinHeaders(file io.Writer) (_ *ocf.Writer, err error) {
	var h manifestHeader
	var fields []any
	for _, s := range w.segments {
		if h, err = parseManifestHeader(s.file.Bytes()); err != nil {
			return nil, err
		}
		fields = append(fields, avroFields(h.partition)...)
	}
	h.partition["fields"] = fields
	h.defineFixedTypes()
	text, err := json.Marshal(h.entry)
	if err != nil {
		return nil, err
	}
	entry, err := avro.Parse(string(text))
	if err != nil {
		return nil, err
	}
	if h.metadata["partition-spec"], err = json.Marshal(w.fields); err != nil {
		return nil, err
	}
	maps.DeleteFunc(h.metadata, func(key string, _ []byte) bool { return strings.HasPrefix(key, "avro.") })
	return ocf.NewWriter(file, entry, ocf.WithSchema(string(text)), ocf.WithMetadata(h.metadata), ocf.WithCodec(ocf.DeflateCodec(-1)))
}

// joinEntries reads the next entry of each segment. These entries differ only in their partition fields.
func joinEntries(segments []*ocf.Reader) (entry map[string]any, err error) {
	partition := map[string]any{}
	for _, r := range segments {
		entry = nil
		if err := r.Decode(&entry); err != nil {
			return nil, err
		}
		file, _ := entry["data_file"].(map[string]any)
		fields, ok := file["partition"].(map[string]any)
		if !ok {
			return nil, errors.New("an entry has no partition tuple")
		}
		maps.Copy(partition, fields)
		file["partition"] = partition
	}
	return entry, nil
}

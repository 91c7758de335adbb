package iceberg

import (
	apache "github.com/apache/iceberg-go"
)

// withEmptyBounds returns a manifest whose partition summaries have zero-length bounds for empty strings and bytes.
// The library writes such a bound as null, which readers take to mean that all values are null, so that filtered queries
// skip the manifest. Bounds that are already null are replaced too: the empty value is never wrong as a lower bound.
func (m *metadata) withEmptyBounds(manifest apache.ManifestFile, columns *apache.Schema) apache.ManifestFile {
	summaries, changed := manifest.Partitions(), false
	var fields []apache.NestedField
	for i := range summaries {
		s := &summaries[i]
		if s.LowerBound != nil && len(*s.LowerBound) > 0 {
			continue
		}
		if spec := m.PartitionSpecByID(int(manifest.PartitionSpecID())); fields == nil && spec != nil {
			fields = spec.PartitionType(columns).FieldList
		}
		variable := i < len(fields) && (fields[i].Type == apache.StringType{} || fields[i].Type == apache.BinaryType{})
		if s.LowerBound == nil && !variable {
			continue
		}
		if s.LowerBound, changed = &[]byte{}, true; s.UpperBound == nil || len(*s.UpperBound) == 0 {
			s.UpperBound = &[]byte{}
		}
	}
	if !changed {
		return manifest
	}
	return withSummaries(manifest, manifest.Length(), summaries)
}

// withSummaries returns a copy of a manifest list entry with the given file length and partition summaries.
func withSummaries(manifest apache.ManifestFile, length int64, summaries []apache.FieldSummary) apache.ManifestFile {
	return apache.NewManifestFile(manifest.Version(), manifest.FilePath(), length, manifest.PartitionSpecID(), manifest.SnapshotID()).
		Content(manifest.ManifestContent()).SequenceNum(manifest.SequenceNum(), manifest.MinSequenceNum()).KeyMetadata(manifest.KeyMetadata()).
		AddedFiles(manifest.AddedDataFiles()).ExistingFiles(manifest.ExistingDataFiles()).DeletedFiles(manifest.DeletedDataFiles()).
		AddedRows(manifest.AddedRows()).ExistingRows(manifest.ExistingRows()).DeletedRows(manifest.DeletedRows()).
		Partitions(summaries).Build()
}

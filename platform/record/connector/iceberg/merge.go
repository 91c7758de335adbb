package iceberg

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/format/avro"
)

// Every commit adds a manifest, and every later commit and query reads the list of all of them. Like Iceberg's own
// append, a commit therefore merges small manifests once there are enough. Only manifests that this sink wrote for the
// same schema and partition spec are merged: they share an Avro schema, so their entries can be copied.

// Iceberg's defaults for commit.manifest.min-count-to-merge and commit.manifest.target-size-bytes.
const (
	defaultMergeCount = 100
	defaultMergeBytes = 8 << 20
)

// existing is the status of a manifest entry for a file that an earlier snapshot added.
const existing = 0

var errManifest = errors.New("unexpected manifest contents")

// manifestSuffix ends the names of the manifests that this sink writes for a schema.
func manifestSuffix(schemaID int) string { return fmt.Sprintf("-weir-s%d.avro", schemaID) }

// positiveProperty returns a numeric table property, or its default.
func positiveProperty(properties map[string]string, name string, otherwise int64) int64 {
	if n, err := strconv.ParseInt(properties[name], 10, 64); err == nil && n > 0 {
		return n
	}
	return otherwise
}

// mergeable returns the newest manifests that can be merged with those of p, or nil if there are too few.
func mergeable(m *metadata, p *prepared, manifests []listed) (found []listed) {
	if strings.EqualFold(m.Properties["commit.manifest-merge.enabled"], "false") {
		return nil
	}
	room := positiveProperty(m.Properties, "commit.manifest.target-size-bytes", defaultMergeBytes)
	for i := range slices.Backward(manifests) {
		if l := &manifests[i]; l.spec == int64(p.Spec) && strings.HasSuffix(l.path, manifestSuffix(p.Schema)) && len(l.partitions) == len(p.Types) && l.size <= room {
			found, room = append(found, *l), room-l.size
		}
	}
	if int64(len(found)) < max(positiveProperty(m.Properties, "commit.manifest.min-count-to-merge", defaultMergeCount), 2) {
		return nil
	}
	slices.Reverse(found)
	return found
}

// merge replaces small manifests of the parent snapshot with one, if it is time to, and returns the resulting list.
func (s *Sink) merge(ctx context.Context, m *metadata, snap *snapshot, p *prepared, manifests []listed, written *[]string) ([]listed, error) {
	inputs := mergeable(m, p, manifests)
	if inputs == nil {
		return manifests, nil
	}
	merged := listed{spec: int64(p.Spec), sequence: snap.Sequence, least: snap.Sequence, snapshot: snap.ID, partitions: make([]summary, len(p.Types))}
	replaced := map[string]bool{}
	var body []byte
	for i := range inputs {
		l := &inputs[i]
		file, err := s.files.read(ctx, l.path)
		if err != nil {
			return nil, err
		}
		c, err := avro.ReadContainer(bytes.NewReader(file))
		if err == nil {
			err = c.EachRecord(func(entry []byte) (err error) {
				merged.existingFiles++
				body, err = appendExisting(body, entry, l.sequence)
				return err
			})
		}
		if err != nil {
			return nil, fmt.Errorf("merge manifest %s: %w", l.path, err)
		}
		merged.existingRows += l.addedRows + l.existingRows
		merged.least, replaced[l.path] = min(merged.least, l.least), true
		for k, part := range l.partitions {
			all := &merged.partitions[k]
			all.null = all.null || part.null
			all.include(p.Types[k], part.lower)
			all.include(p.Types[k], part.upper)
		}
	}
	file, err := encodeManifest(m, p, int(merged.existingFiles), body)
	if err != nil {
		return nil, err
	}
	merged.path, merged.size = m.folder("metadata")+newUUID()+manifestSuffix(p.Schema), int64(len(file))
	if err := s.files.create(ctx, merged.path, file); err != nil {
		return nil, err
	}
	*written = append(*written, merged.path)
	return append(slices.DeleteFunc(manifests, func(l listed) bool { return replaced[l.path] }), merged), nil
}

// appendExisting copies a manifest entry with the status "existing". An added entry inherits its sequence numbers from
// its manifest; the copy states them, so that delete files keep applying to the same data files.
//
//	status | snapshot ID | sequence number | file sequence number | data file
func appendExisting(dst, entry []byte, sequence int64) ([]byte, error) {
	status, n := binary.Varint(entry)
	switch {
	case n == 1 && status == existing:
		return append(dst, entry...), nil
	case n != 1 || status != added || len(entry) < 2 || entry[1] != something:
		return nil, errManifest
	}
	snapshotID, n := binary.Varint(entry[2:])
	if n <= 0 {
		return nil, errManifest
	}
	dataFile, inherits := bytes.CutPrefix(entry[2+n:], []byte{nothing, nothing})
	if !inherits {
		return nil, errManifest
	}
	dst = appendLong(dst, existing)
	for _, v := range []int64{snapshotID, sequence, sequence} {
		dst = appendLong(append(dst, something), v)
	}
	return append(dst, dataFile...), nil
}

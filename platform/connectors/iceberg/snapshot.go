package iceberg

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"
)

// manifestTag is in the name of each manifest that the sink writes. Earlier releases follow it with a schema ID and
// copy the bytes of manifests that are named so, which requires their own Avro schema.
const manifestTag = "-weir"

// draft is a snapshot that is being built on top of the current one. ADR 96 explains why it uses the library's manifest
// writers instead of its transactions.
type draft struct {
	*tableStore
	base    *metadata
	id      int64
	added   []apache.DataFile
	removed []liveFile
	written []string // files that only this snapshot references
}

func (t *tableStore) draft(base *metadata) *draft {
	return &draft{tableStore: t, base: base, id: rand.Int64() | 1}
}

func (d *draft) create(ctx context.Context, location string, content []byte) error {
	d.written = append(d.written, location)
	return d.files.create(ctx, location, content)
}

// discard deletes the files of a snapshot that has certainly not been committed.
func (d *draft) discard(ctx context.Context) {
	for _, location := range d.written {
		d.files.remove(ctx, location)
	}
}

// addLike stores a file in the partition of another one, and adds it to the snapshot.
func (d *draft) addLike(ctx context.Context, other apache.DataFile, kind apache.ManifestEntryContent, f made, content []byte) error {
	spec, err := d.base.manifestSpec(int(other.SpecID()))
	if err != nil {
		return err
	}
	if f.path = d.base.folder("data") + uuid.NewString(); kind != apache.EntryContentData {
		f.path += "-deletes"
	}
	f.path += ".parquet"
	file, err := f.describe(spec, kind, other.Partition())
	if err != nil {
		return err
	}
	d.added = append(d.added, file)
	return d.create(ctx, f.path, content)
}

// manifestKind is what the entries of one manifest have in common.
type manifestKind struct {
	spec    int32
	content apache.ManifestContent
}

func kindOf(m apache.ManifestFile) manifestKind {
	return manifestKind{m.PartitionSpecID(), m.ManifestContent()}
}

// commit makes the snapshot current, unless the main branch or the schema has changed since the base was loaded. It sets marks
// in the same commit, and deletes the marks that have expired.
func (d *draft) commit(ctx context.Context, operation table.Operation, marks apache.Properties) error {
	s, err := d.finish(ctx, operation)
	if err != nil {
		return err
	}
	builder, err := table.MetadataBuilderFromBase(d.base.Metadata, "")
	if err != nil {
		return err
	}
	c := table.TableCommit{
		Requirements: []table.Requirement{
			table.AssertTableUUID(d.base.TableUUID()), table.AssertRefSnapshotID(table.MainBranch, s.ParentSnapshotID), table.AssertCurrentSchemaID(d.base.CurrentSchema().ID),
		},
		Updates: []table.Update{table.NewAddSnapshotUpdate(s), builder.NewRetainingSnapshotRefUpdate(table.MainBranch, d.id, table.BranchRef)},
	}
	if stale := slices.DeleteFunc(forgotten(d.base.Properties(), time.Now()), func(name string) bool { return marks[name] != "" }); len(stale) > 0 {
		c.Updates = append(c.Updates, table.NewRemovePropertiesUpdate(stale))
	}
	set := apache.Properties{}
	for name, value := range marks {
		s.Summary.Properties[name], _, _ = strings.Cut(value, " ")
		set[name] = fmt.Sprint(value, " ", s.SequenceNumber)
	}
	if len(set) > 0 {
		c.Updates = append(c.Updates, table.NewSetPropertiesUpdate(set))
	}
	return d.catalog.commit(ctx, d.base, c)
}

// finish writes the manifests and the manifest list, and returns the snapshot.
func (d *draft) finish(ctx context.Context, operation table.Operation) (*table.Snapshot, error) {
	inherited, err := d.manifests(ctx, d.base.CurrentSnapshot())
	if err != nil {
		return nil, err
	}
	all, rewrites := d.selectRewrites(inherited)
	removed := map[string]bool{}
	for _, f := range d.removed {
		removed[f.FilePath()] = true
	}
	for _, inputs := range rewrites {
		manifest, err := d.writeManifest(ctx, kindOf(inputs[0]), func(w *manifestWriter) error { return d.copyEntries(ctx, w, inputs, removed) })
		if err != nil {
			return nil, err
		}
		all = append(all, manifest)
	}
	for _, files := range groupBy(d.added, kindFor) {
		manifest, err := d.writeManifest(ctx, kindFor(files[0]), func(w *manifestWriter) (err error) {
			for i := 0; i < len(files) && err == nil; i++ {
				err = w.write((*apache.ManifestWriter).Add, apache.NewManifestEntry(apache.EntryStatusADDED, &d.id, nil, nil, files[i]))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		all = append(all, manifest)
	}
	columns := d.base.CurrentSchema()
	for i := range all {
		all[i] = d.base.withEmptyBounds(all[i], columns)
	}
	s := &table.Snapshot{
		SnapshotID: d.id, ParentSnapshotID: d.base.currentID(), SequenceNumber: d.base.LastSequenceNumber() + 1, SchemaID: &columns.ID,
		TimestampMs:  max(time.Now().UnixMilli(), d.base.LastUpdatedMillis()), // Iceberg rejects a snapshot from a clock that lags by a minute
		ManifestList: fmt.Sprintf("%ssnap-%d-1-%s.avro", d.base.folder("metadata"), d.id, uuid.NewString()),
		Summary:      &table.Summary{Operation: operation, Properties: d.summary()},
	}
	var list bytes.Buffer
	if err := apache.WriteManifestList(formatVersion, &list, d.id, s.ParentSnapshotID, &s.SequenceNumber, 0, all); err != nil {
		return nil, fmt.Errorf("cannot encode the manifest list: %w", err)
	}
	return s, d.create(ctx, s.ManifestList, list.Bytes())
}

func kindFor(f apache.DataFile) manifestKind {
	if f.ContentType() == apache.EntryContentData {
		return manifestKind{f.SpecID(), apache.ManifestContentData}
	}
	return manifestKind{f.SpecID(), apache.ManifestContentDeletes}
}

// groupBy returns the items with equal keys, in the order in which the keys first occur.
func groupBy[T any, K comparable](items []T, keyOf func(T) K) (groups [][]T) {
	at := map[K]int{}
	for _, item := range items {
		key := keyOf(item)
		if _, ok := at[key]; !ok {
			at[key], groups = len(groups), append(groups, nil)
		}
		groups[at[key]] = append(groups[at[key]], item)
	}
	return groups
}

// selectRewrites divides the parent's manifests into those that stay and groups that each become one new manifest.
// A manifest is rewritten if it loses a file. Like Iceberg's own append, a commit also merges its small manifests
// once there are enough, because every later commit and query reads the list of all of them.
func (d *draft) selectRewrites(inherited []apache.ManifestFile) (kept []apache.ManifestFile, rewrites [][]apache.ManifestFile) {
	properties, rewritten := d.base.Properties(), map[string]bool{}
	target := positiveProperty(properties, table.ManifestTargetSizeBytesKey, table.ManifestTargetSizeBytesDefault)
	enough := max(positiveProperty(properties, table.ManifestMinMergeCountKey, table.ManifestMinMergeCountDefault), 2)
	for _, f := range d.removed {
		rewritten[f.manifest] = true
	}
	for _, group := range groupBy(inherited, kindOf) {
		var small []string
		room := target
		for _, m := range slices.Backward(group) {
			if strings.Contains(m.FilePath(), manifestTag) && m.Length() <= room {
				small, room = append(small, m.FilePath()), room-m.Length()
			}
		}
		if int64(len(small)) >= enough && !strings.EqualFold(properties[table.ManifestMergeEnabledKey], "false") {
			for _, path := range small {
				rewritten[path] = true
			}
		}
		room = -1
		for _, m := range group {
			switch {
			case m.DeletedDataFiles() > 0 && !m.HasAddedFiles() && !m.HasExistingFiles(): // it only records what an earlier snapshot removed
			case !rewritten[m.FilePath()]:
				kept = append(kept, m)
			case m.Length() > room:
				rewrites, room = append(rewrites, []apache.ManifestFile{m}), target-m.Length()
			default:
				rewrites[len(rewrites)-1], room = append(rewrites[len(rewrites)-1], m), room-m.Length()
			}
		}
	}
	return kept, rewrites
}

// copyEntries writes the entries of manifests with their sequence numbers, so that deletes keep applying to the same files.
func (d *draft) copyEntries(ctx context.Context, w *manifestWriter, inputs []apache.ManifestFile, removed map[string]bool) error {
	for _, input := range inputs {
		entries, err := d.entries(ctx, input)
		if err != nil {
			return err
		}
		for _, e := range entries {
			method := (*apache.ManifestWriter).Existing
			if removed[e.DataFile().FilePath()] {
				method = (*apache.ManifestWriter).Delete
			}
			if err := w.write(method, e); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *draft) writeManifest(ctx context.Context, kind manifestKind, fill func(*manifestWriter) error) (apache.ManifestFile, error) {
	w, err := newManifestWriter(d.base, kind, d.id)
	if err == nil {
		err = fill(w)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot write a manifest: %w", err)
	}
	manifest, file, err := w.finish(d.base.folder("metadata") + uuid.NewString() + manifestTag + ".avro")
	if err != nil {
		return nil, fmt.Errorf("cannot encode a manifest: %w", err)
	}
	return manifest, d.create(ctx, manifest.FilePath(), file)
}

// summary returns the standard counters of the snapshot.
func (d *draft) summary() apache.Properties {
	added, removed, partitions := map[string]int64{}, map[string]int64{}, map[string]bool{}
	count := func(into map[string]int64, f apache.DataFile) {
		files, rows := "delete-files", "position-deletes"
		switch f.ContentType() {
		case apache.EntryContentData:
			files, rows = "data-files", "records"
		case apache.EntryContentEqDeletes:
			rows = "equality-deletes"
		}
		into[files]++
		into[rows] += f.Count()
		into["files-size"] += f.FileSizeBytes()
		partitions[partitionOf(f)] = true
	}
	for _, f := range d.added {
		count(added, f)
	}
	for _, f := range d.removed {
		count(removed, f.DataFile)
	}
	s := apache.Properties{"engine-name": "weir", "changed-partition-count": strconv.Itoa(len(partitions))}
	parent := d.base.CurrentSnapshot()
	for name, verb := range map[string]string{
		"records": "deleted-", "data-files": "deleted-", "files-size": "removed-", "delete-files": "removed-", "position-deletes": "removed-", "equality-deletes": "removed-",
	} {
		if added[name] > 0 {
			s["added-"+name] = strconv.FormatInt(added[name], 10)
		}
		if removed[name] > 0 {
			s[verb+name] = strconv.FormatInt(removed[name], 10)
		}
		var total int64
		var unknown error
		if parent != nil {
			total, unknown = strconv.ParseInt(summaryOf(parent).Properties["total-"+name], 10, 64)
		}
		if unknown == nil {
			s["total-"+name] = strconv.FormatInt(total+added[name]-removed[name], 10)
		}
	}
	return s
}

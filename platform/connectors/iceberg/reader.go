package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/store/blob"
)

// reloadEvery is how often the table is loaded during a long scan, which renews the credentials that a catalog vends.
const reloadEvery = 5 * time.Minute

// reader reads one snapshot, and then the rows that later snapshots append.
type reader struct {
	*Source
	at       position
	table    *metadata
	loadedAt time.Time
	columns  projection

	current *scan            // of the snapshot that is being read, or nil
	file    *fileReader      // nil between files
	waiting []table.Snapshot // that follow it, oldest first
	drained bool             // the last fetch reported that nothing is waiting
}

// load loads the table, and finds the columns in its current schema.
func (r *reader) load(ctx context.Context) error {
	m, err := r.existing(ctx)
	if err != nil {
		return err
	}
	if r.at.Table != "" && r.at.Table != m.uuid {
		return r.lost("the table was dropped and recreated")
	}
	r.table, r.loadedAt, r.columns.rows, r.columns.instants = m, time.Now(), r.cfg.Schema, r.cfg.RequireInstants
	if r.columns.ids, err = fieldIDs(r.cfg.Schema.Fields, m.columns, ""); err != nil {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	return r.pinFields()
}

// pinFields records the field IDs of the columns in the position. It fails if a name now belongs to another column.
func (r *reader) pinFields() error {
	fields := map[string]int{}
	collectFieldIDs(r.cfg.Schema.Fields, r.table.columns, "", fields)
	for _, path := range slices.Sorted(maps.Keys(fields)) {
		if id, known := r.at.Fields[path]; known && id != fields[path] {
			return connector.InvalidConfig(fmt.Errorf("column %q was renamed or dropped, and another column now has its name (field ID %d instead of %d); "+
				"undo the change, or recreate the pipeline to read the new column", path, fields[path], id))
		}
	}
	r.at.Fields = fields
	return nil
}

func (r *reader) lost(reason string) error { return &connector.DataLost{Split: r.name, Reason: reason} }

func (r *reader) start(ctx context.Context) (err error) {
	if err := r.load(ctx); err != nil {
		return err
	}
	if r.at.Table == "" {
		r.at = position{Table: r.table.uuid, Snapshot: r.table.currentID(), Sequence: r.table.LastSequenceNumber(), Fields: r.at.Fields}
		if !r.cfg.Latest && r.at.Snapshot != nil {
			r.at.Phase, r.at.List = allFiles, r.table.CurrentSnapshot().ManifestList
		}
	}
	if current := r.table.currentID(); r.at.Totals == nil && (r.at.Snapshot == nil || current != nil && *current == *r.at.Snapshot) {
		if r.at.Totals = (&totals{}); r.at.Snapshot != nil {
			r.at.Totals = totalsOf(r.table.CurrentSnapshot())
		}
	}
	if r.at.Phase == completed {
		return nil
	}
	expired := r.lost(fmt.Sprintf("snapshot %d expired while it was being read", *r.at.Snapshot))
	if r.at.List != "" {
		err := r.list(ctx, &table.Snapshot{SnapshotID: *r.at.Snapshot, SequenceNumber: r.at.Sequence, ManifestList: r.at.List})
		if errors.Is(err, blob.ErrNotFound) {
			return expired
		}
		return err
	}
	if r.table.SnapshotByID(*r.at.Snapshot) == nil {
		if r.table, err = r.catalog.history(ctx); err != nil {
			return err
		}
	}
	s := r.table.SnapshotByID(*r.at.Snapshot)
	if s == nil {
		return expired
	}
	return r.list(ctx, s)
}

// list finds the files that the current phase reads in a snapshot.
func (r *reader) list(ctx context.Context, s *table.Snapshot) (err error) {
	if r.at.Phase == allFiles {
		r.current, err = r.scan(ctx, r.table, s)
		r.cached = nil
		return err
	}
	manifests, err := r.manifests(ctx, s)
	r.current = &scan{}
	for _, manifest := range manifests {
		isData := manifest.ManifestContent() == apache.ManifestContentData
		own := (manifest.SnapshotID() == s.SnapshotID || manifest.SnapshotID() < 0) && manifest.HasAddedFiles()        // the ID is optional in version 1
		merged := isData && manifest.MinSequenceNum() <= s.SequenceNumber && s.SequenceNumber < manifest.SequenceNum() // see catchUp
		if !own && !merged {
			continue
		}
		if !isData {
			return unrepresentable(s)
		}
		entries, err := r.entries(ctx, manifest)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if (merged || e.Status() == apache.EntryStatusADDED) && e.SnapshotID() == s.SnapshotID {
				r.current.data = append(r.current.data, liveFile{DataFile: e.DataFile()})
			}
		}
	}
	return err
}

func unrepresentable(s *table.Snapshot) error {
	return fmt.Errorf("%w: snapshot %d (operation %q) updates or deletes rows, but a streaming source can read only appended rows; "+
		"read the table without the streaming option, or recreate the pipeline to start from the current snapshot", connector.ErrPermanent, s.SnapshotID, summaryOf(s).Operation)
}

// poll finds the snapshots after the position.
func (r *reader) poll(ctx context.Context) (err error) {
	if err := r.load(ctx); err != nil || r.follows(r.table) {
		return err
	}
	if r.table, err = r.catalog.history(ctx); err != nil || r.follows(r.table) {
		return err
	}
	if found, err := r.followsExpired(ctx); err != nil || found {
		return err
	}
	if found, err := r.catchUp(ctx); err != nil || found {
		return err
	}
	return r.lost("the current snapshot does not descend from the last one that was read: unread snapshots have expired and files were rewritten since, or the table was rolled back or replaced")
}

// follows reports whether the known snapshots lead from the position to the current one, and sets them waiting.
func (r *reader) follows(m *metadata) bool {
	current := m.currentID()
	if current == nil || r.at.Snapshot != nil && *current == *r.at.Snapshot {
		return current != nil || r.at.Snapshot == nil
	}
	newer := table.AncestorsOf(*current, m.SnapshotByID)
	first := slices.IndexFunc(newer, func(s table.Snapshot) bool {
		if r.at.Snapshot == nil { // some engines clear the parent when it expires
			return s.ParentSnapshotID == nil && r.at.precedes(&s)
		}
		return s.ParentSnapshotID != nil && *s.ParentSnapshotID == *r.at.Snapshot
	})
	r.waiting = newer[:first+1]
	slices.Reverse(r.waiting)
	return first >= 0
}

// followsExpired is like follows for engines that clear a snapshot's parent when the parent expires. The oldest ancestor is
// the child of the position's snapshot if no commit lies between them and it contains a file that this snapshot added.
// The file rules out a rollback or a replacement.
func (r *reader) followsExpired(ctx context.Context) (bool, error) {
	current := r.table.currentID()
	if current == nil || r.at.Snapshot == nil {
		return false, nil
	}
	newer := table.AncestorsOf(*current, r.table.SnapshotByID)
	slices.Reverse(newer)
	if len(newer) == 0 || newer[0].ParentSnapshotID != nil || !r.at.precedes(&newer[0]) {
		return false, nil
	}
	manifests, err := r.manifests(ctx, &newer[0])
	if err != nil {
		return false, err
	}
	for _, manifest := range manifests {
		if manifest.SnapshotID() != *r.at.Snapshot && manifest.SnapshotID() != newer[0].SnapshotID {
			continue
		}
		entries, err := r.entries(ctx, manifest)
		if err != nil {
			return false, err
		}
		for _, e := range entries {
			if e.SnapshotID() == *r.at.Snapshot {
				r.waiting = newer
				return true, nil
			}
		}
	}
	return false, nil
}

// Next implements connector.Reader.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	for {
		fetch, ready, err := r.step(ctx)
		if err != nil && !connector.AtEnd(err) {
			err = fmt.Errorf("read %s: %w", r.name, err)
		}
		if ready || err != nil {
			fetch.After, r.drained = r.Position(), fetch.Drained
			fetch.Unordered = true // a snapshot's files have no order
			return fetch, err
		}
	}
}

// step reads rows, or moves on to the next file or snapshot.
func (r *reader) step(ctx context.Context) (fetch connector.Fetch, ready bool, err error) {
	switch {
	case ctx.Err() != nil:
		return fetch, false, ctx.Err()
	case r.current != nil && time.Since(r.loadedAt) > reloadEvery:
		return fetch, false, r.load(ctx)
	case r.file != nil:
		return r.read(ctx)
	case r.current != nil && r.at.File < len(r.current.data):
		return fetch, false, r.openNext(ctx)
	case r.current != nil:
		r.current, r.at.Phase, r.at.File, r.at.List = nil, completed, 0, ""
		return connector.Fetch{EndOfSnapshot: true}, r.cfg.Streaming, nil
	case !r.cfg.Streaming:
		return fetch, false, io.EOF
	case len(r.waiting) > 0:
		return fetch, false, r.advance(ctx)
	default:
		if r.drained && !backoff.Sleep(ctx, r.cfg.PollEvery) {
			return fetch, false, ctx.Err()
		}
		err = r.poll(ctx)
		// The position must reach a checkpoint even without rows, because its snapshot will expire.
		return connector.Fetch{Drained: true, Advanced: true}, !r.drained && len(r.waiting) == 0, err
	}
}

// advance moves the position to the start of the next snapshot.
func (r *reader) advance(ctx context.Context) error {
	s := &r.waiting[0]
	operation := summaryOf(s).Operation
	if operation != table.OpAppend && operation != table.OpReplace {
		return unrepresentable(s)
	}
	r.waiting, r.drained = r.waiting[1:], false
	if r.at.Snapshot, r.at.Sequence, r.at.Totals = &s.SnapshotID, s.SequenceNumber, totalsOf(s); operation == table.OpReplace {
		return nil
	}
	r.at.Phase, r.at.List = addedFiles, s.ManifestList
	return r.list(ctx, s)
}

func (r *reader) openNext(ctx context.Context) error {
	f := r.current.data[r.at.File]
	columns, err := r.columns.requirePartitionColumns(r.table, f)
	if err != nil {
		return err
	}
	deleted, err := r.current.deletedRows(ctx, f)
	if err == nil {
		r.file, err = r.openFile(ctx, f, columns, deleted, r.at.Place)
	}
	return err
}

func (r *reader) read(ctx context.Context) (fetch connector.Fetch, ready bool, err error) {
	b, err := r.file.next(ctx, func(row format.BadRow) {
		fetch.Rejected = append(fetch.Rejected, connector.Rejected{Reason: row.Why.Error(), Position: fmt.Sprintf("%s row %d", r.file.storage.location, row.Number)})
	})
	if connector.AtEnd(err) {
		r.file, r.at.File, r.at.Place = nil, r.at.File+1, format.Place{}
		return fetch, false, nil
	}
	if err != nil {
		return fetch, false, err
	}
	if r.at.Place = r.file.rows.Place(); b.Len() > 0 {
		b.Origin, fetch.Batch, fetch.Bytes = nil, b, b.Size()
	} else {
		b.Release()
	}
	return fetch, fetch.Batch != nil || fetch.Rejected != nil, nil
}

// Position implements connector.Reader.
func (r *reader) Position() connector.Position {
	text, _ := json.Marshal(r.at) // it has only strings and numbers
	return text
}

// Close implements connector.Reader.
func (r *reader) Close() error { return nil }

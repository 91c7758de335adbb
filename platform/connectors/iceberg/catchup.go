package iceberg

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// The summary properties that count the data files of a snapshot and their rows.
const (
	totalFilesKey = "total-data-files"
	totalRowsKey  = "total-records"
)

// totals counts the data files of a snapshot and their rows, including deleted rows.
type totals struct {
	Files int64 `json:"files"`
	Rows  int64 `json:"rows"`
}

// totalsOf returns nil if the snapshot's writer has not recorded them.
func totalsOf(s *table.Snapshot) *totals {
	properties := summaryOf(s).Properties
	files, err := strconv.ParseInt(properties[totalFilesKey], 10, 64)
	rows, err2 := strconv.ParseInt(properties[totalRowsKey], 10, 64)
	if err != nil || err2 != nil {
		return nil
	}
	return &totals{files, rows}
}

// totalsBefore returns the totals of a snapshot's parent, or nil if they are unknown.
func totalsBefore(s *table.Snapshot) *totals {
	t, summary := totalsOf(s), summaryOf(s).Properties
	if t != nil {
		t.Files += summary.GetInt64("deleted-data-files", 0) - summary.GetInt64("added-data-files", 0)
		t.Rows += summary.GetInt64("deleted-records", 0) - summary.GetInt64("added-records", 0)
	}
	return t
}

// precedes reports whether no commit lies between the position and a snapshot. All commits in format version 1 have the
// sequence number 0, so the totals decide if the position can be followed by such a commit.
func (p *position) precedes(s *table.Snapshot) bool {
	if before := totalsBefore(s); p.Sequence == 0 && s.SequenceNumber <= 1 && before != nil && p.Totals != nil {
		return *before == *p.Totals
	}
	return s.SequenceNumber == p.Sequence+1
}

// catchUp is like follows for snapshots that the catalog does not show: Nessie shows only the current one. Each file of the
// current snapshot names the snapshot that added it. If the table still has exactly the files that it had at the position,
// the other files contain all new rows, and their snapshots are reconstructed.
func (r *reader) catchUp(ctx context.Context) (bool, error) {
	current := r.table.CurrentSnapshot()
	if current == nil || r.at.Totals == nil || current.SequenceNumber <= r.at.Sequence {
		return false, nil
	}
	manifests, err := r.manifests(ctx, current)
	if err != nil {
		return false, err
	}
	type commit struct {
		id, sequence int64
		added        totals
	}
	var earlier totals
	later, entryCount := map[int64]*commit{current.SnapshotID: {id: current.SnapshotID, sequence: current.SequenceNumber}}, 0
	for _, manifest := range manifests {
		isData := manifest.ManifestContent() == apache.ManifestContentData
		if manifest.SequenceNum() <= r.at.Sequence { // its counts suffice
			if isData {
				earlier.Files += int64(manifest.AddedDataFiles()) + int64(manifest.ExistingDataFiles())
				earlier.Rows += manifest.AddedRows() + manifest.ExistingRows()
			}
			continue
		}
		entries, err := r.entries(ctx, manifest)
		if entryCount += len(entries); err != nil || entryCount > maxTableFiles {
			return false, err
		}
		for _, e := range entries {
			sequence, into := addedAt(e), &earlier
			switch {
			case !isData && sequence > r.at.Sequence:
				return false, unrepresentable(&table.Snapshot{SnapshotID: e.SnapshotID(), Summary: &table.Summary{Operation: table.OpDelete}})
			case !isData:
				continue
			case sequence > r.at.Sequence:
				if later[e.SnapshotID()] == nil {
					later[e.SnapshotID()] = &commit{id: e.SnapshotID(), sequence: sequence}
				}
				into = &later[e.SnapshotID()].added
			}
			into.Files, into.Rows = into.Files+1, into.Rows+e.DataFile().Count()
		}
	}
	if earlier != *r.at.Totals {
		return false, nil
	}
	sum := earlier
	for _, c := range slices.SortedFunc(maps.Values(later), func(a, b *commit) int { return cmp.Compare(a.sequence, b.sequence) }) {
		sum.Files, sum.Rows = sum.Files+c.added.Files, sum.Rows+c.added.Rows
		summary := apache.Properties{totalFilesKey: strconv.FormatInt(sum.Files, 10), totalRowsKey: strconv.FormatInt(sum.Rows, 10)}
		r.waiting = append(r.waiting, table.Snapshot{
			SnapshotID: c.id, SequenceNumber: c.sequence, ManifestList: current.ManifestList, Summary: &table.Summary{Operation: table.OpAppend, Properties: summary},
		})
	}
	return true, nil
}

// addedAt returns the sequence number of the commit that added a file. A compacted file can have a lower data sequence number.
func addedAt(e apache.ManifestEntry) int64 {
	if n := e.FileSequenceNum(); n != nil {
		return max(*n, e.SequenceNum())
	}
	return e.SequenceNum()
}

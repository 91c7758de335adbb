package iceberg

import (
	"context"

	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/connector"
)

// A rollback to an earlier snapshot keeps the table's properties. It shows in the ancestors of the current snapshot instead, whose
// sequence numbers decrease: they skip the number in the mark. Deletes and rewrites only add ancestors, and expiry only shortens the list.

// lineage is the current snapshot of a table and its known ancestors, newest first.
type lineage []*table.Snapshot

func lineageOf(head *table.Snapshot, m *metadata) (l lineage) {
	all := m.Snapshots()
	byID := make(map[int64]*table.Snapshot, len(all))
	for i := range all {
		byID[all[i].SnapshotID] = &all[i]
	}
	for s := head; s != nil && len(l) <= len(all); s = byID[*s.ParentSnapshotID] { // damaged metadata can have a cycle
		if l = append(l, s); s.ParentSnapshotID == nil {
			break
		}
	}
	return l
}

// from returns the snapshots whose sequence numbers do not exceed the given one.
func (l lineage) from(sequence int64) lineage {
	for len(l) > 0 && l[0].SequenceNumber > sequence {
		l = l[1:]
	}
	return l
}

// lastCheckpoint returns the last checkpoint of a writer that the table contains, or 0.
func (s *Sink) lastCheckpoint(ctx context.Context, m *metadata, w connector.WriterID) (uint64, error) {
	last, head := readMark(m.Properties(), w), m.CurrentSnapshot()
	if last.sequence == 0 || head == nil || head.SequenceNumber == last.sequence {
		return last.checkpoint, nil
	}
	all := s.lineage.Load()
	if all == nil || (*all)[0].SnapshotID != head.SnapshotID {
		all = new(lineageOf(head, m))
		if older := all.from(last.sequence); len(older) == 0 || older[0].SequenceNumber != last.sequence { // a catalog can omit ancestors
			history, err := s.catalog.history(ctx)
			if err != nil {
				return 0, err
			}
			all = new(lineageOf(head, history))
			s.lineage.Store(all)
		}
	}
	older := all.from(last.sequence)
	if len(older) == 0 || older[0].SequenceNumber == last.sequence {
		return last.checkpoint, nil
	}
	for _, snapshot := range older {
		if earlier := readMark(summaryOf(snapshot).Properties, w); earlier.checkpoint != 0 {
			return earlier.checkpoint, nil
		}
	}
	return 0, nil
}

// contains reports whether the table contains the rows of a writer's checkpoint.
func (s *Sink) contains(ctx context.Context, m *metadata, w connector.WriterID, checkpoint uint64) (bool, error) {
	if !marked(m.Properties(), w, checkpoint) {
		return false, nil
	}
	last, err := s.lastCheckpoint(ctx, m, w)
	return last != 0 && last >= checkpoint, err
}

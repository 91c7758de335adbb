package database

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Repair is a set of rows that are correct for as long as their sink publishes nothing else.
type Repair struct {
	// The rows have distinct keys, and Extra contains deletes. The caller releases them.
	Altered, Missing, Extra *batch.Batch
	// Active are the sink's current writers, which wait for the repair. Writers are all of its possible writers.
	Active, Writers []string
	// CheckMarks returns an error if the marks of Writers show that the rows may be outdated.
	CheckMarks func(map[string]uint64) error
}

// Repair writes rows in one transaction, which is serialized with the transactions of the sink's writers. It returns the
// reason for each row that the database rejects.
func (s *Sink) Repair(ctx context.Context, r Repair) (rejected []error, err error) {
	link, err := s.snapshotReader()
	if err != nil {
		return nil, err
	}
	defer s.to.Close() // which rolls back after an error
	if err := s.to.open(ctx); err != nil {
		return nil, err
	}
	if err := s.to.Begin(ctx); err != nil {
		return nil, err
	}
	// Each transaction of a writer starts by locking its mark. Checkpoint 0 takes that lock without advancing the mark.
	for _, writer := range r.Active {
		if _, err := s.to.Mark(ctx, writer, 0); err != nil {
			return nil, err
		}
	}
	notDeleted, err := s.writeCounted(ctx, link, r.Extra, -1, "the keys to delete do not identify exactly one row each")
	if err != nil {
		return nil, err
	}
	if rejected, err = s.upsert(ctx, r.Altered); err != nil {
		return nil, err
	}
	notInserted, err := s.insertMissing(ctx, link, r.Missing)
	if err != nil {
		return nil, err
	}
	marks, err := link.ReadMarks(ctx, r.Writers)
	if err != nil {
		return nil, err
	}
	if err := r.CheckMarks(marks); err != nil {
		return nil, err
	}
	if len(marks) > 0 { // the checkpoint table exists
		if err := s.recordRows(ctx); err != nil {
			return nil, err
		}
	}
	if err := failpoint.Hit(failpoint.SinkChunkPublished); err != nil {
		return nil, err
	}
	return slices.Concat(notDeleted, rejected, notInserted), s.to.Run(ctx, commit)
}

// upsert writes rows in the open transaction, except the rows that the database rejects.
func (s *Sink) upsert(ctx context.Context, b *batch.Batch) (reasons []error, err error) {
	p := &part{sink: s, to: &s.to, statements: s.to.own, isolating: true}
	var rejected []connector.RefusedRow
	err = p.inSteps(Every(b), func(rows []int32) error { return p.attempt(ctx, b, rows, &rejected) })
	for _, row := range rejected {
		reasons = append(reasons, row.Why)
	}
	return reasons, err
}

// insertMissing is like upsert, but fails if a row replaces one whose key has another spelling, which may not be the sink's.
func (s *Sink) insertMissing(ctx context.Context, link SnapshotReader, b *batch.Batch) ([]error, error) {
	_, storage, err := link.Columns(s.cfg.Schema)
	if err != nil || b.Len() == 0 {
		return nil, err
	}
	if !slices.ContainsFunc(s.cfg.Key, func(name string) bool { return storage[s.cfg.Schema.Index(name)].LooseEquality }) {
		return s.upsert(ctx, b)
	}
	return s.writeCounted(ctx, link, b, 1, "a missing row could replace another row, because the table's collation treats different keys as equal")
}

// writeCounted is like upsert, but fails with a reason unless each written row changes the table's row count by delta.
func (s *Sink) writeCounted(ctx context.Context, link SnapshotReader, b *batch.Batch, delta int, reason string) ([]error, error) {
	if b.Len() == 0 {
		return nil, nil
	}
	before, err := link.CountRows(ctx)
	if err != nil {
		return nil, err
	}
	rejected, err := s.upsert(ctx, b)
	if err != nil {
		return nil, err
	}
	after, err := link.CountRows(ctx)
	if err == nil && after-before != int64(delta*(b.Len()-len(rejected))) {
		err = connector.Permanentf(nil, "%s: %s", s.cfg.Table, reason)
	}
	return rejected, err
}

package database

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
)

// ErrRowsNotLost reports that a sink's checkpoint table is behind, but its target table may not be.
var ErrRowsNotLost = errors.New("the rows may not have been lost")

// confirmLoss checks that a table lacks the rows that a repair is about to append. An older mark does not prove that,
// because the checkpoint table can have been restored by itself. Transactions are lost from the newest one back, so only
// the first one of each writer is looked up. Upserts require no check, because repeating them is harmless.
func (p *part) confirmLoss(ctx context.Context) error {
	link, readable := p.to.Link.(SnapshotReader)
	if !readable || len(p.sink.cfg.Key) > 0 {
		return nil
	}
	s := p.sink
	for _, t := range p.unpublished.transactions {
		last, repairing := s.repairs[t.Writer]
		delete(s.repairs, t.Writer)
		if !t.Republished {
			continue
		}
		if !repairing || t.Checkpoint <= last {
			rows, err := s.lookUpRows(ctx, link, t)
			if err != nil {
				return s.wrap(t, err)
			}
			if rows == 0 {
				continue
			}
		}
		s.repairs[t.Writer] = t.Checkpoint
	}
	return nil
}

// lookUpRows scans the table, and fails with ErrRowsNotLost if it contains any row of a transaction. It returns the number
// of rows in the transaction.
func (s *Sink) lookUpRows(ctx context.Context, link SnapshotReader, t connector.Transaction) (rows int, err error) {
	var batches []*batch.Batch
	defer func() { release(batches) }()
	err = s.eachChunk(ctx, t, func(b *batch.Batch, _ Statements) error {
		b.Retain()
		batches, rows = append(batches, b), rows+b.Len()
		return nil
	})
	if err != nil || rows == 0 {
		return 0, err
	}
	fields, err := preservedFields(link, batches)
	if err != nil {
		return 0, err
	}
	found, err := containsAny(ctx, link, fields, batches)
	if found {
		err = connector.Permanentf(ErrRowsNotLost, "the table contains rows of that checkpoint, so only the checkpoint table may have been restored; "+
			"if no rows are missing, resume the pipeline with --accept-data-loss")
	}
	return rows, err
}

// preservedFields returns nullable copies of the fields whose values the table stores unchanged in all given rows.
func preservedFields(link SnapshotReader, batches []*batch.Batch) (fields []schema.Field, err error) {
	rows := batches[0].Schema
	_, storage, err := link.Columns(rows)
	if err != nil {
		return nil, err
	}
	encoder := json.NewEncoder(rows).KeepNonFinite()
	for i, field := range rows.Fields {
		converted := func(b *batch.Batch) bool {
			return slices.ContainsFunc(Every(b), func(row int32) bool {
				return !storage[i].Preserves(string(encoder.AppendValue(nil, b.Columns, i, int(row))))
			})
		}
		if !slices.ContainsFunc(batches, converted) {
			field.Type = field.Type.Null()
			fields = append(fields, field)
		}
	}
	return fields, nil
}

// containsAny reports whether a row of the table equals one of the given rows in some fields.
func containsAny(ctx context.Context, link SnapshotReader, fields []schema.Field, batches []*batch.Batch) (found bool, err error) {
	if len(fields) == 0 {
		count, err := link.CountRows(ctx)
		return count > 0, err
	}
	compared, err := schema.New(fields...)
	if err != nil {
		return false, err
	}
	reader, _, err := link.Columns(compared)
	if err != nil {
		return false, err
	}
	reader.Key = nil
	hasher, wanted := newRowHasher(compared), map[uint64]bool{}
	for _, b := range batches {
		hasher.each(b, func(hash uint64) { wanted[hash] = true })
	}
	err = (&Snapshot{link: link, rows: reader}).Read(ctx, func(b *batch.Batch) error {
		defer b.Release()
		connector.ReportProgress(ctx)
		hasher.each(b, func(hash uint64) { found = found || wanted[hash] })
		return nil
	})
	return found, err
}

// rowHasher hashes some columns of rows. A collision only prevents a repair.
type rowHasher struct {
	columns *schema.Schema
	encoder *json.Encoder
	seed    maphash.Seed
}

func newRowHasher(columns *schema.Schema) rowHasher {
	return rowHasher{columns, json.NewEncoder(columns).KeepNonFinite(), maphash.MakeSeed()}
}

// each skips deletes, which stand for the rows that Snapshot.Read cannot decode.
func (h rowHasher) each(b *batch.Batch, visit func(hash uint64)) {
	selected := make([]frame.Column, h.columns.Len())
	for i, field := range h.columns.Fields {
		selected[i] = b.Columns[b.Schema.Index(field.Name)]
	}
	var text []byte
	for _, row := range Every(b) {
		if kindOf(b, int(row)) == upserts {
			text = h.encoder.Append(text[:0], selected, int(row))
			visit(maphash.Bytes(h.seed, text))
		}
	}
}

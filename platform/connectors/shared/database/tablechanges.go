package database

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// TableChanges are rows with distinct keys for one table.
type TableChanges struct {
	Link       Link
	Statements Statements
	Relation   Relation
	Key        []string
	Rows       *batch.Batch
	// Reject receives the rows that the database rejects. They are valid only during the call.
	Reject func([]connector.RefusedRow)
}

// WriteTables writes changes in the open transaction that their links share. Like a commit group, it orders the rows by
// foreign keys and resolves their conflicts. With an error, it returns the index of the table that caused it, or -1, and the
// caller must roll back.
func WriteTables(ctx context.Context, tables []TableChanges) (failed int, err error) {
	parts := make([]*part, len(tables))
	for i, t := range tables {
		if parts[i], err = t.part(ctx); err != nil {
			return i, err
		}
		defer parts[i].reset()
	}
	if err = writeNested(ctx, tables[0].Link, order(parts)); err != nil {
		return slices.IndexFunc(parts, func(p *part) bool { return p.to.failure != nil && errors.Is(err, p.to.failure) }), err
	}
	return -1, nil
}

func (t TableChanges) part(ctx context.Context) (*part, error) {
	s := &Sink{cfg: SinkConfig{Table: "table " + t.Relation.Name, Schema: t.Rows.Schema, Key: t.Key}, relation: t.Relation}
	s.to = target{Link: t.Link, rows: t.Rows.Schema, own: t.Statements, size: statementSize{rows: chunkRows / 8}}
	var frames frame.StoredEncoder
	var all connector.Transaction
	for rows := range slices.Chunk(Every(t.Rows), chunkRows) {
		view := t.Rows.Retain().View()
		copy(view.Select(len(rows)), rows)
		chunk, err := rowbuffer.EncodeChanges(&frames, view)
		if view.Release(); err != nil {
			return nil, connector.Permanentf(err, "cannot write to %s: %v", s.cfg.Table, err)
		}
		all.Chunks = append(all.Chunks, chunk)
	}
	p := &part{sink: s, to: &s.to, transactions: []connector.Transaction{all}, reject: func(refused *connector.Refused) error {
		t.Reject(refused.Rows)
		return nil
	}}
	p.unpublished = changeSet{sink: s, transactions: p.transactions}
	return p, p.unpublished.index(ctx, maxIndexedKeys)
}

// writeNested is like Sink.commit, with a savepoint instead of a transaction.
func writeNested(ctx context.Context, l Link, parts []*part) error {
	if err := l.Run(ctx, "SAVEPOINT weir_tables"); err != nil {
		return err
	}
	for how := (strategy{}); ; {
		err := writeChanges(ctx, parts, how)
		if err == nil {
			return finish(ctx, parts)
		}
		if how.isolateRows || l.Refusal(err) == nil {
			return err
		}
		how = how.after(connector.RefusedRow{Why: l.Refusal(err)}, parts)
		for _, p := range parts {
			p.isolating = how.isolateRows
		}
		if err := l.Run(ctx, "ROLLBACK TO SAVEPOINT weir_tables"); err != nil {
			return err
		}
	}
}

package database

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// A table that receives updates must equal its query's result, so it has lost output if somebody else empties or recreates it.
// A row of the checkpoint table records whether the last transaction of any sink left rows in the table. Unlike a table's
// identity, that fact survives a rewrite, and a dump and restore.

// ProtectRowsField is the option that enables the check.
var ProtectRowsField = connector.Field{Name: "protect_rows", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true, OnlyChangelogs: true,
	Automatic: func(s connector.Settings) bool { return s.Has("key") },
	Doc:       "Fails an exactly-once sink if somebody else has emptied or recreated its table. It is off by default if the sink's input is append-only."}

// RowProber is a Link that can keep that record. The name identifies its row in the checkpoint table.
type RowProber interface {
	// ProbeRows reads the record and the table in one snapshot. In a transaction, it also locks the table against TRUNCATE.
	ProbeRows(ctx context.Context, name string) (TableContents, error)
	// RecordRows writes and locks the record in the open transaction.
	RecordRows(ctx context.Context, name string, hasRows bool) error
}

// TableContents is the result of RowProber.ProbeRows.
type TableContents struct{ HadRows, HasRows bool }

// recordedDetail is the connector.Mark.Detail of a transaction that updates the record. The marks that a sink adopts after
// the user has accepted a loss do not have it.
var recordedDetail = json.RawMessage("1")

func (s *Sink) recordName() string { return "rows of " + s.cfg.Table }

// rowProber returns nil if the sink does not protect its table.
func (s *Sink) rowProber() RowProber {
	link, ok := s.to.Link.(RowProber)
	if !ok || !s.cfg.ProtectRows {
		return nil
	}
	return link
}

// checkNotEmptied returns *connector.OutputLost if the table has lost all rows since the transactions of some marks.
func (s *Sink) checkNotEmptied(ctx context.Context, marks []connector.Mark) (TableContents, error) {
	link := s.rowProber()
	if link == nil {
		return TableContents{}, nil
	}
	contents, err := link.ProbeRows(ctx, s.recordName())
	at := slices.IndexFunc(marks, func(m connector.Mark) bool { return len(m.Detail) > 0 })
	if err != nil || at < 0 || contents.HasRows || !contents.HadRows {
		return contents, err
	}
	lost := marks[at].Lost(s.cfg.Table, marks[at].Checkpoint)
	lost.Replaced = true
	return contents, lost
}

// probeTable runs before the part's rows are written.
func (p *part) probeTable(ctx context.Context) (err error) {
	p.contents, err = p.sink.checkNotEmptied(ctx, p.transactions[0].Previous)
	return err
}

// mayCascade reports whether the deletes of a transaction can remove rows of the part's table through a foreign key.
func (p *part) mayCascade(all []*part) bool {
	return slices.ContainsFunc(p.sink.relation.ForeignKeys, func(k ForeignKey) bool { return k.Cascades }) &&
		slices.ContainsFunc(all, func(other *part) bool { return other.unpublished.hasDeletes() })
}

// probeIdleTables runs before a transaction's rows are written, for the tables that only a cascade can change.
func probeIdleTables(ctx context.Context, all []*part) (err error) {
	for _, p := range all {
		if err == nil && len(p.unpublished.transactions) == 0 && p.mayCascade(all) {
			p.contents, err = p.sink.checkNotEmptied(ctx, nil)
		}
	}
	return err
}

// recordContents updates the records that a transaction may have made wrong.
func recordContents(ctx context.Context, parts []*part) error {
	for _, p := range parts {
		mayFill := len(p.unpublished.transactions) > 0 && (!p.contents.HadRows || !p.contents.HasRows)
		if !mayFill && !p.unpublished.hasDeletes() && (!p.contents.HasRows || !p.mayCascade(parts)) {
			continue
		}
		if err := p.sink.recordRows(ctx); err != nil {
			return err
		}
	}
	return nil
}

// recordRows updates the record after the writes of a transaction. Locking it first makes the probe see the deletes of
// concurrent transactions.
func (s *Sink) recordRows(ctx context.Context) error {
	link := s.rowProber()
	if link == nil {
		return nil
	}
	if err := link.RecordRows(ctx, s.recordName(), true); err != nil {
		return err
	}
	if contents, err := link.ProbeRows(ctx, s.recordName()); err != nil || contents.HasRows {
		return err
	}
	return link.RecordRows(ctx, s.recordName(), false)
}

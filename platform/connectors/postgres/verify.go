package postgres

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// BeginSnapshot implements database.SnapshotReader.
func (l *link) BeginSnapshot(ctx context.Context) error {
	if l.table.rowSecurity {
		return connector.Permanentf(nil, "row-level security can hide rows of table %s from user %q", l.table.name, l.cfg.Server.User)
	}
	return l.Run(ctx, beginRead(""))
}

// Columns implements database.SnapshotReader.
func (l *link) Columns(rows *schema.Schema) (*database.RowReader, []database.Storage, error) {
	reader, err := newRowReader(l.table, rows, rows.Names(), false, true) // key columns are never rounded
	if err != nil {
		return nil, nil, err
	}
	storage := make([]database.Storage, rows.Len())
	for i := range rows.Fields {
		c, _ := l.table.find(&rows.Fields[i]) // newRowReader has found it
		storage[i] = c.storage(rows.Fields[i].Type.Kind)
	}
	return reader.RowReader, storage, nil
}

var canonicalNumeric = regexp.MustCompile(`^"((0|-?[1-9]\d*)(\.\d+)?|-0\.0*[1-9]\d*)"$`)

// canonicalText returns database.Storage.Canonical for strings.
func (c *column) canonicalText() *regexp.Regexp {
	fraction := ""
	switch {
	case c.anyScale && c.kind.oid == numericOID:
		return canonicalNumeric
	case c.modifier < 0:
		fraction = `(\.\d{0,5}[1-9])?`
	case c.modifier > 0:
		fraction = fmt.Sprintf(`(\.\d{0,%d}[1-9])?`, c.modifier-1)
	}
	return database.CanonicalTime(inferredKinds[c.kind.oid], fraction, `\+00`)
}

// storage describes how the column stores values of a compatible type.
func (c *column) storage(of schema.Kind) database.Storage {
	stored, float := inferredKinds[c.kind.oid], of == schema.Float32 || of == schema.Float64
	switch {
	case of.Nested():
		return database.Storage{Converts: true}
	case of == schema.Utf8 && c.kind.name == "uuid":
		return database.Storage{UUID: true}
	case of == schema.Utf8:
		verbatim := c.kind.name == "text" || c.kind.oid == varcharOID || c.kind.oid == jsonOID || c.kind.category == 'E'
		return database.Storage{Converts: !verbatim, Canonical: c.canonicalText(), Trims: c.modifier >= 0, LooseEquality: c.looseEquality}
	case of == schema.Binary:
		return database.Storage{Converts: c.kind.oid != byteaOID}
	case c.kind.category == 'D':
		return database.Storage{Rounds: c.modifier >= 0, Scale: c.modifier}
	case c.kind.oid == numericOID:
		// The low 11 bits of the modifier, after its 4-byte header, are the signed scale.
		return database.Storage{Rounds: c.modifier >= 0, Scale: ((c.modifier-4)&0x7ff ^ 0x400) - 0x400}
	case stored.Integer():
		return database.Storage{Rounds: true}
	}
	return database.Storage{Converts: stored != of && !(float && stored == schema.Float64)}
}

// ReadRows implements database.SnapshotReader.
func (l *link) ReadRows(ctx context.Context, rows *schema.Schema, visit func([][]byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := l.conn.ExecParams(ctx, "SELECT "+quoteAll(rows.Names())+" FROM "+l.table.name, nil, nil, nil, nil)
	for result.NextRow() {
		if err := visit(result.Values()); err != nil {
			cancel()
			_, _ = result.Close() // it reports the cancellation
			return err
		}
	}
	_, err := result.Close()
	return l.cfg.Server.explain(err)
}

// CountRows implements database.SnapshotReader.
func (l *link) CountRows(ctx context.Context) (int64, error) {
	rows, err := query(ctx, l.conn, "SELECT count(*) FROM "+l.table.name)
	if err != nil {
		return 0, l.cfg.Server.explain(err)
	}
	return strconv.ParseInt(string(rows[0][0]), 10, 64)
}

package mysql

import (
	"context"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
)

// ForbidCreation implements database.SnapshotReader.
func (l *link) ForbidCreation() { l.cfg.CreateTable = false }

// BeginSnapshot implements database.SnapshotReader.
func (l *link) BeginSnapshot(ctx context.Context) error {
	if err := l.Run(ctx, readIsolation); err != nil {
		return err
	}
	return l.Run(ctx, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
}

// Columns implements database.SnapshotReader.
func (l *link) Columns(rows *schema.Schema) (*database.RowReader, []database.Storage, error) {
	reader, columns, err := newRowReader(l.table, rows, nil, false)
	storage := make([]database.Storage, len(columns))
	for i, c := range columns {
		storage[i] = c.storage(rows.Fields[i].Type.Kind)
	}
	return reader, storage, err
}

// storage describes how the column stores values of a compatible type.
func (c *column) storage(of schema.Kind) database.Storage {
	declared, _, hasScale := strings.Cut(c.full, ")")
	scale, _ := strconv.Atoi(declared[strings.LastIndexAny(declared, "(,")+1:]) // the default is 0
	switch {
	case of.Nested(), c.kind == "year":
		return database.Storage{Converts: true}
	case of == schema.Utf8:
		fraction := ""
		if scale > 0 {
			fraction = `\.\d{` + strconv.Itoa(scale) + `}`
		}
		return database.Storage{Canonical: database.CanonicalTime(inferredKinds[c.kind], fraction, ""),
			Converts: !strings.HasSuffix(c.kind, "char") && !strings.HasSuffix(c.kind, "text"), Trims: true, LooseEquality: true}
	case of == schema.Binary:
		return database.Storage{Converts: c.kind != "varbinary" && !strings.HasSuffix(c.kind, "blob")}
	case of == schema.Bool:
		return database.Storage{}
	case c.kind == "float", c.kind == "double":
		return database.Storage{Converts: hasScale || of != schema.Float32 && (of != schema.Float64 || c.kind == "float")}
	case c.kind == "decimal", c.class == moments, c.class == clocks:
		return database.Storage{Rounds: true, Scale: scale}
	}
	return database.Storage{Rounds: true}
}

// ReadRows implements database.SnapshotReader.
func (l *link) ReadRows(ctx context.Context, rows *schema.Schema, visit func([][]byte) error) error {
	_, columns, err := newRowReader(l.table, rows, nil, false)
	if err != nil {
		return err
	}
	result, err := l.conn.ask(ctx, "SELECT "+reading(columns)+" FROM "+l.table.name)
	if err != nil {
		return l.cfg.Server.explain(err)
	}
	for {
		values, err := result.next()
		if connector.AtEnd(err) {
			return result.rows.Close()
		}
		if err != nil {
			return l.cfg.Server.explain(err)
		}
		if err := visit(values); err != nil {
			return err
		}
	}
}

// CountRows implements database.SnapshotReader.
func (l *link) CountRows(ctx context.Context) (int64, error) {
	rows, err := l.conn.all(ctx, "SELECT COUNT(*) FROM "+l.table.name)
	if err != nil {
		return 0, l.cfg.Server.explain(err)
	}
	return strconv.ParseInt(string(rows[0][0]), 10, 64)
}

package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// mirrorWriter implements mirrorsink.TableWriter.
type mirrorWriter struct {
	*statements
	session *mirrorSession
}

// Prefetch implements mirrorsink.Prefetcher.
func (s *mirrorSession) Prefetch(ctx context.Context, tables []Name) (forget func()) {
	return s.cfg.Server.prefetch(ctx, s.conn, tables)
}

func (s *mirrorSession) PlanTable(ctx context.Context, name Name, rows *schema.Schema, key []string) (mirrorsink.TableWriter, error) {
	t, err := s.cfg.Server.describe(ctx, s.conn, name)
	if err != nil {
		return nil, err
	}
	if !t.atomic {
		return nil, connector.Permanentf(nil, "table %s uses the engine %s, which does not support transactions; run ALTER TABLE %[1]s ENGINE = InnoDB", t.name, t.engine)
	}
	l := &link{linkConn: s.linkConn, cfg: &SinkConfig{Server: s.cfg.Server, Table: name, Schema: rows, Key: key}, table: t, mirrors: true}
	planned, err := newStatements(l, rows, key)
	if err != nil {
		return nil, err
	}
	planned.checkedIn = s.transactions
	return &mirrorWriter{planned, s}, nil
}

func (w *mirrorWriter) Direct() database.TableChanges {
	relation := w.link.Relation()
	if !w.session.EnforcesForeignKeys() {
		relation.ForeignKeys = nil
	}
	return database.TableChanges{Link: w.link, Statements: w.statements, Relation: relation, Key: w.link.cfg.Key}
}

func (w *mirrorWriter) Queue(ctx context.Context, b *batch.Batch, rows []int32) (err error) {
	upserts, deletes := database.SplitDeletes(b, rows, nil, nil)
	for err == nil && len(upserts)+len(deletes) > 0 {
		if len(deletes) > 0 {
			deletes = w.removal(b, deletes)
		} else if err := w.checkLenient(ctx, b, upserts[0], w.session.Run); err != nil {
			return err
		} else {
			upserts = w.insertion(b, upserts)
		}
		err = w.session.Queue(ctx, string(w.sql))
	}
	return err
}

func (w *mirrorWriter) RecordKeys(ctx context.Context, table string, b *batch.Batch, rows []int32) (err error) {
	from, hash := w.From()
	for err == nil && len(rows) > 0 {
		rows = w.removal(b, rows)
		err = w.session.Queue(ctx, fmt.Sprintf("INSERT IGNORE INTO %s SELECT %s, %s FROM %s WHERE %s", w.session.qualified(mirrorsink.KeyTable), text(table), hash, from, w.sql[len(w.remove):]))
	}
	return err
}

func (w *mirrorWriter) From() (table, keyHash string) {
	t := w.link.table
	values := database.QuoteAll(w.link.cfg.Key, func(name string) string {
		return "HEX(CAST(" + strings.Replace(t.column(name).read(), "`", t.name+".`", 1) + " AS BINARY))"
	})
	return t.name, "UNHEX(LEFT(SHA2(CONCAT_WS(',', " + values + "), 256), 32))"
}

func (w *mirrorWriter) Trim() { w.sql, w.kept, w.gone = nil, nil, nil }

// lenientInsert disables strict mode for one statement. MariaDB executes the first comment, and MySQL the second. With a single
// row, NULL in a NOT NULL column remains an error.
const lenientInsert = "/*M! SET STATEMENT sql_mode = 'NO_AUTO_VALUE_ON_ZERO' FOR */ INSERT /*+ SET_VAR(sql_mode = 'NO_AUTO_VALUE_ON_ZERO') */"

// hasInvalidEnum reports whether a mirrored row contains the empty string that a source stores for an invalid ENUM value, which
// strict mode rejects.
func (s *statements) hasInvalidEnum(b *batch.Batch, row int) bool {
	for i := 0; s.link.mirrors && i < len(s.columns); i++ {
		if s.columns[i].isInvalidEnum(&b.Columns[i], row) {
			return true
		}
	}
	return false
}

func (e *encoder) isInvalidEnum(c *frame.Column, row int) bool {
	return e.column.kind == "enum" && c.Type.Kind == schema.Utf8 && !c.Null(row) && len(c.BytesAt(row)) == 0 && !slices.Contains(labels(e.column.full), "")
}

// checkLenient has strict mode validate the other values of a row with an invalid ENUM value, and undoes that write.
func (s *statements) checkLenient(ctx context.Context, b *batch.Batch, row int32, run func(context.Context, string) error) error {
	if !s.hasInvalidEnum(b, int(row)) {
		return nil
	}
	s.sql = append(s.sql[:0], s.insert...)
	s.appendRow(b, int(row), true)
	for _, sql := range []string{"SAVEPOINT weir_strict", string(s.sql) + s.replace, "ROLLBACK TO SAVEPOINT weir_strict"} {
		if err := run(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// removeEqualRow builds the statement that deletes one row of a table without a key.
func (s *statements) removeEqualRow(b *batch.Batch, row int) {
	s.sql = append(s.sql[:0], "DELETE FROM "+s.link.table.name+" WHERE TRUE"...)
	for i, e := range s.columns {
		switch c, name := e.column, quote(e.column.name); {
		case c.made:
		case b.Columns[i].Null(row):
			s.sql = fmt.Appendf(s.sql, " AND %s IS NULL", name)
		case c.kind == "json":
			s.sql = fmt.Appendf(s.sql, " AND %s = CAST(%s AS JSON)", name, e.value(nil, &b.Columns[i], row))
		case c.class == texts:
			exact := cmp.Or(c.exactFormat(), "CAST(CONVERT(%s USING utf8mb4) AS BINARY)")
			s.sql = fmt.Appendf(s.sql, " AND "+exact+" = "+exact, name, e.writtenKey(&b.Columns[i], row))
		default:
			s.sql = c.appendStored(fmt.Appendf(s.sql, " AND %s = ", name), e.writtenKey(&b.Columns[i], row))
		}
	}
	s.sql = append(s.sql, " LIMIT 1"...)
}

package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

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

func (s *mirrorSession) PlanTable(ctx context.Context, name Name, rows *schema.Schema, key []string) (mirrorsink.TableWriter, error) {
	if err := s.checkTriggers(ctx, name); err != nil {
		return nil, err
	}
	if err := s.Sync(ctx); err != nil {
		return nil, err
	}
	t, err := s.cfg.Server.describe(ctx, s.conn, name)
	if err != nil {
		return nil, err
	}
	l := &link{linkConn: s.linkConn, cfg: &SinkConfig{Server: s.cfg.Server, Table: name, Schema: rows, Key: key}, table: t, mirrors: true}
	planned, err := newStatements(l, rows, key)
	if err != nil {
		return nil, err
	}
	planned.replanned = true
	return &mirrorWriter{planned, s}, nil
}

func (w *mirrorWriter) Direct() database.TableChanges {
	relation := w.link.Relation()
	if w.session.asReplica {
		relation.ForeignKeys = nil
	}
	return database.TableChanges{Link: w.link, Statements: w.statements, Relation: relation, Key: w.link.cfg.Key}
}

func (w *mirrorWriter) Queue(ctx context.Context, b *batch.Batch, rows []int32) error {
	upserts, deletes := database.SplitDeletes(b, rows, nil, nil)
	if w.renumbered != "" || len(deletes) > 0 && w.session.hasPolicies { // these require results
		if err := w.session.Sync(ctx); err != nil {
			return err
		}
		return w.Write(ctx, b, rows)
	}
	w.queue(w.remove, b, w.key, deletes)
	if len(upserts) >= minBulkUpdates && w.updateFirst != "" {
		isUpdate := func(row int32) bool { return b.Kind(int(row)) == batch.UpdateAfter }
		w.queue(w.updateFirst, b, nil, slices.DeleteFunc(slices.Clone(upserts), func(row int32) bool { return !isUpdate(row) }))
		upserts = slices.DeleteFunc(upserts, isUpdate)
	}
	w.queue(w.insert, b, nil, upserts)
	return w.session.limitQueue(ctx)
}

func (w *mirrorWriter) queue(sql string, b *batch.Batch, columns []int, rows []int32) {
	if len(rows) > 0 {
		values, types := w.bind(b, columns, rows)
		w.session.add(sql, values, types)
	}
}

func (w *mirrorWriter) RecordKeys(ctx context.Context, table string, b *batch.Batch, rows []int32) error {
	from, hash := w.From()
	w.queue(fmt.Sprintf("INSERT INTO %s SELECT %s, %s FROM %s, %s ON CONFLICT DO NOTHING", w.session.qualified(mirrorsink.KeyTable), stringLiteral(table), hash, from, w.byKey), b, w.key, rows)
	return w.session.limitQueue(ctx)
}

func (w *mirrorWriter) From() (table, keyHash string) {
	return w.link.ownRows() + " AS t", "substr(sha256(textsend(" + rowOf("t", w.link.cfg.Key) + "::text)), 1, 16)"
}

func (w *mirrorWriter) Trim() { w.values, w.types, w.kept, w.gone = nil, nil, nil, nil }

// ownRows returns the table for a FROM clause. A mirror treats tables that inherit from it as separate.
func (l *link) ownRows() string {
	if l.mirrors && l.table.inherited {
		return "ONLY " + l.table.name
	}
	return l.table.name
}

// rowOf returns a row constructor with columns of a table.
func rowOf(alias string, columns []string) string {
	return "ROW(" + database.QuoteAll(columns, func(name string) string { return alias + "." + quote(name) }) + ")"
}

// deleteEqualRows returns the statement that deletes one stored row for each given row, in one scan. It compares rows as text,
// because some types have no equality operator.
func (s *statements) deleteEqualRows(columns map[string]*column, given string) string {
	var names, values []string
	for i, name := range s.schema.Names() {
		if c := columns[name]; !c.made {
			names, values = append(names, name), append(values, fmt.Sprintf("r.c%d::%s", i+1, c.declared))
		}
	}
	return fmt.Sprintf(`DELETE FROM %[1]s WHERE (tableoid, ctid) IN (SELECT owner, address FROM (
		SELECT t.tableoid AS owner, t.ctid AS address, g.copies, row_number() OVER (PARTITION BY g.image) AS n
		FROM %[1]s AS t JOIN (SELECT ROW(%s)::text AS image, count(*) AS copies FROM %s GROUP BY 1) AS g ON g.image = %s::text) AS equal WHERE n <= copies)`,
		s.link.ownRows(), strings.Join(values, ", "), given, rowOf("t", names))
}

// minBulkUpdates is the number of rows from which updateOrInsert is worth its longer planning.
const minBulkUpdates = 128

// updateOrInsert returns an upsert for rows that probably exist. ON CONFLICT locks a row before it updates it, which doubles
// the WAL records, so it receives only the rows that an UPDATE has not found.
func (s *statements) updateOrInsert(columns map[string]*column, updated []string, given string) string {
	var set, same []string
	for i, name := range s.schema.Names() {
		c := columns[name]
		if slices.Contains(s.key, i) {
			same = append(same, fmt.Sprintf("t.%s = r.c%d::%s", c.kind.operand(name), i+1, c.keyType()))
		}
		if slices.Contains(updated, name) {
			set = append(set, fmt.Sprintf("%s = r.c%d::%s", quote(name), i+1, c.kind.name))
		}
	}
	withOrdinality := strings.Replace(given, " AS r(", " WITH ORDINALITY AS r(", 1)
	const missing = " AND (SELECT count(*) FROM found) < cardinality($1) AND r.ordinality NOT IN (TABLE found)"
	return fmt.Sprintf("WITH found AS (UPDATE %s AS t SET %s FROM %s AND %s RETURNING r.ordinality) %s",
		s.link.ownRows(), strings.Join(set, ", "), withOrdinality, strings.Join(same, " AND "), strings.Replace(s.insert, given, withOrdinality+missing, 1))
}

// Copy implements mirrorsink.Copier.
func (w *mirrorWriter) Copy(ctx context.Context, batches []*batch.Batch) error {
	if err := w.session.Sync(ctx); err != nil {
		return err
	}
	r := &copyReader{encoders: w.columns, batches: batches, progress: func() { connector.ReportProgress(ctx) }}
	defer r.close()
	var names []string
	for _, c := range w.link.table.columns {
		if at := w.schema.Index(c.name); at >= 0 && !c.made {
			names, r.columns = append(names, c.name), append(r.columns, at)
		}
	}
	_, err := w.link.conn.CopyFrom(ctx, r, "COPY "+w.link.table.name+" ("+quoteAll(names)+") FROM STDIN")
	return w.link.cfg.Server.explain(err)
}

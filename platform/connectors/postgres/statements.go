package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// statements writes rows of one schema to a table. Each statement takes one text array per column, so any number of rows requires only one
// statement and one response.
type statements struct {
	link           *link
	schema         *schema.Schema
	insert, remove string
	respell        string // replaces insert in Respell
	byKey          string // joins the table, as t, with arrays of keys
	renumbered     string // see renumberedRows
	updateFirst    string // see updateOrInsert
	columns        []*encoder
	key            []int // column indexes in the schema; nil means append-only

	namesObjects bool // a column has a type such as regclass

	outdated  bool // the table may have been altered
	replanned bool // and no statement has run since

	exactColumns database.ExactColumns
	kept, gone   []int32
	detached     []int // columns that are written as NULL
	values       [][]byte
	types        []uint32
}

// newStatements checks that the table accepts the rows, and plans the statements.
func newStatements(l *link, rows *schema.Schema, key []string) (*statements, error) {
	t := l.table
	if t.relation == 'm' || t.relation == 'S' {
		return nil, connector.Permanentf(nil, "%s is not a writable table", t.name)
	}
	s := &statements{link: l, schema: rows}
	var names, arrays, values, set, updated []string
	columns := map[string]*column{}
	insists, spellings := "", newKeySpellings(l, rows, key)
	for i := range rows.Fields {
		f := &rows.Fields[i]
		c, err := t.find(f)
		if err != nil {
			return nil, err
		}
		if c.made && !l.mirrors {
			return nil, connector.Permanentf(nil, "column %s of table %s is a generated column; remove it from the sink", f.Name, t.name)
		}
		if c.ordered {
			insists = "OVERRIDING SYSTEM VALUE "
		}
		s.columns = append(s.columns, newEncoder(&f.Type, c.kind))
		if p, ok := c.precision(i); ok && (c.kind.elem != nil) == (f.Type.Kind == schema.List) {
			if isKey := slices.Contains(key, f.Name); isKey && l.cfg.ExactKeys || !isKey && l.cfg.ExactNumbers {
				s.exactColumns.Add(p, &f.Type, isKey)
			}
		}
		s.namesObjects = s.namesObjects || slices.Contains(objectNameOIDs, cmp.Or(c.kind.elem, c.kind).oid)
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", i+1))
		if columns[f.Name] = c; c.made {
			continue
		}
		names = append(names, quote(f.Name))
		// The cast omits the column's length, so a string that is too long is rejected instead of truncated.
		values = append(values, fmt.Sprintf("r.c%d::%s", i+1, c.kind.name))
		if spellings.loose[f.Name] || !slices.Contains(key, f.Name) && !c.ordered {
			updated = append(updated, f.Name)
			set = append(set, quote(f.Name)+" = EXCLUDED."+quote(f.Name))
		}
	}
	for _, c := range t.columns {
		if c.needed && rows.Index(c.name) < 0 {
			return nil, connector.Permanentf(nil, "table %s requires a value for column %s, which has no default", t.name, c.name)
		}
	}
	given := fmt.Sprintf("unnest(%s) AS r(%s) WHERE %s", strings.Join(arrays, ", "), numbered(len(arrays)), t.typeCheck()+spellings.check())
	s.insert = fmt.Sprintf("INSERT INTO %s AS t (%s) %sSELECT %s FROM %s", t.name, strings.Join(names, ", "), insists, strings.Join(values, ", "), given)
	if len(key) == 0 {
		if l.mirrors {
			s.remove = s.deleteEqualRows(columns, given)
		}
		return s, nil
	}
	if !t.keyed(key) {
		return nil, connector.Permanentf(nil, "upserts into table %s require a primary key or unique index whose columns are exactly (%s); run CREATE UNIQUE INDEX ON %s (%s)", t.name, strings.Join(key, ", "), t.name, quoteAll(key))
	}
	s.insert += " ON CONFLICT (" + quoteAll(key) + ") DO "
	if len(set) == 0 {
		s.insert += "NOTHING"
	} else {
		s.insert += "UPDATE SET " + strings.Join(set, ", ")
		if l.mirrors { // a resync must not rewrite the rows that are correct
			s.insert += fmt.Sprintf(" WHERE record_image_ne(%s, %s)", rowOf("t", updated), rowOf("EXCLUDED", updated))
		}
	}
	if s.respell = s.insert; l.cfg.Grouped || l.cfg.ExactKeys {
		s.insert += spellings.collisionCheck(key)
	}
	same := []string{t.typeCheck()}
	arrays = arrays[:0]
	for i, name := range key {
		at := rows.Index(name)
		if at < 0 {
			return nil, connector.Permanentf(nil, "the input columns %s do not include the key column %s", rows, name)
		}
		s.key = append(s.key, at)
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", i+1))
		given := columns[name].withoutExcessSpaces(fmt.Sprintf("r.c%d", i+1))
		same = append(same, fmt.Sprintf("t.%s = %s::%s", columns[name].kind.operand(name), given, columns[name].keyType()))
		// If a key changes only its case, the delete of the old spelling can arrive from another task after the upsert
		// of the new one. The upsert therefore stores the spelling, and a delete matches it exactly.
		if spellings.loose[name] {
			same = append(same, fmt.Sprintf(`t.%s::text COLLATE "C" = %s::%s::text`, quote(name), given, columns[name].keyType()))
		}
		if changed := spellings.changed[name]; changed != "" { // such a key was never written
			same = append(same, "NOT "+strings.ReplaceAll(changed, valueMark, fmt.Sprint("r.c", i+1)))
		}
	}
	s.byKey = fmt.Sprintf("unnest(%s) WITH ORDINALITY AS r(%s) WHERE %s", strings.Join(arrays, ", "), numbered(len(key)), strings.Join(same, " AND "))
	s.remove = "DELETE FROM " + l.ownRows() + " AS t USING " + s.byKey
	s.renumbered = s.renumberedRows(columns, given)
	if l.mirrors && len(updated) > 0 {
		s.updateFirst = s.updateOrInsert(columns, updated, given)
	}
	return s, nil
}

// withoutExcessSpaces returns an expression that drops the trailing spaces beyond the length of a varchar, as an insert does.
func (c *column) withoutExcessSpaces(value string) string {
	if c.kind.oid != varcharOID || c.modifier < 0 {
		return value
	}
	return fmt.Sprintf("left(%[1]s, greatest(%d, length(rtrim(%[1]s))))", value, c.modifier-4)
}

// keyType returns the type that converts a key to the value that the column stores. Numbers and times are rounded to the
// column's precision. Strings are not truncated to its length, because the result could be another row's key.
func (c *column) keyType() string {
	if strings.IndexByte("NDT", cmp.Or(c.kind.elem, c.kind).category) >= 0 {
		return c.declared
	}
	return c.kind.name
}

// numbered returns the names of n arrays.
func numbered(n int) string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("c%d", i+1)
	}
	return strings.Join(names, ", ")
}

// Write writes rows with distinct keys.
func (s *statements) Write(ctx context.Context, b *batch.Batch, rows []int32) error {
	if s.outdated {
		if err := s.replan(ctx); err != nil {
			return err
		}
	}
	if err := s.checkRows(ctx, b, rows); err != nil {
		return err
	}
	if len(s.gone) > 0 {
		if err := s.deleteRows(ctx, b, s.gone); err != nil {
			return err
		}
	}
	if len(s.kept) == 0 {
		return nil
	}
	if s.renumbered != "" {
		return s.upsertRenumbered(ctx, b, s.kept)
	}
	return s.run(ctx, s.insert, b, nil, s.kept)
}

// run executes a statement with the values of the given columns, or of all columns if columns is nil.
func (s *statements) run(ctx context.Context, sql string, b *batch.Batch, columns []int, rows []int32) error {
	_, err := s.count(ctx, sql, b, columns, rows)
	return err
}

// count is like run, and returns the number of rows that the statement has affected.
func (s *statements) count(ctx context.Context, sql string, b *batch.Batch, columns []int, rows []int32) (int64, error) {
	values, types := s.bind(b, columns, rows)
	r := execute(ctx, s.link.conn, sql, values, types, []int16{1})
	if pg, ok := errors.AsType[*pgconn.PgError](r.Err); ok && s.namesObjects && isUnknownObject(pg) {
		pg.Code = invalidText
	}
	return r.CommandTag.RowsAffected(), s.link.cfg.Server.explain(s.checkRedefinition(r.Err))
}

// bind returns the parameters for run. They are valid until the next call.
func (s *statements) bind(b *batch.Batch, columns []int, rows []int32) (values [][]byte, types []uint32) {
	n := len(columns)
	if columns == nil {
		n = len(s.columns)
	}
	for len(s.values) < n {
		s.values, s.types = append(s.values, nil), append(s.types, textsOID)
	}
	for i := range n {
		at := i
		if columns != nil {
			at = columns[i]
		}
		if slices.Contains(s.detached, at) {
			s.values[i] = nil // unnest pads a missing array with NULLs
		} else {
			s.values[i] = s.columns[at].texts(s.values[i][:0], &b.Columns[at], rows)
		}
	}
	return s.values[:n], s.types[:n]
}

// objectNameOIDs are the types whose values name objects of the catalog, such as regclass.
var objectNameOIDs = []uint32{24, 2202, 2203, 2204, 2205, 2206, 3734, 3769, 4089, 4096, 4191}

const invalidText = "22P02"

// isUnknownObject reports whether a value names no object. The same errors have a position if a statement causes them.
func isUnknownObject(pg *pgconn.PgError) bool {
	return pg.Position == 0 && pg.Where == "" && slices.Contains([]string{"0A000", "3F000", "42602", "42704", "42725", "42883", "42P01"}, pg.Code)
}

// refusal returns the reason why the database rejected a row, or nil if the error has another cause.
func refusal(err error) error {
	if errors.Is(err, errDeleteNotPermitted) || errors.Is(err, errRenumbered) || database.IsInexact(err) {
		return err
	}
	var pg *pgconn.PgError
	if !errors.As(err, &pg) || !causedByRow(pg) {
		return nil
	}
	if pg.Code == invalidText && strings.Contains(pg.Message, collisionMark) {
		return database.ErrKeyCollision
	}
	if parts := strings.Split(pg.Message, spellingMark); pg.Code == invalidText && len(parts) == 3 {
		return database.MisspelledKey(parts[1])
	}
	text := pg.Message
	if pg.Detail != "" {
		text += ": " + pg.Detail
	}
	why := errors.New("the database rejected the row: " + text)
	if pg.Code == "23505" || pg.Code == "23503" || pg.Code == "23P01" { // unique, foreign key, exclusion
		return database.Conflict{Err: why, Unique: pg.Code != "23503"}
	}
	return why
}

// causedByRow reports whether an error depends on the values of a row.
func causedByRow(pg *pgconn.PgError) bool {
	if len(pg.Code) != 5 || strings.Contains(pg.Message, "to avoid wraparound") { // an outage that is reported as a size limit
		return false
	}
	switch pg.Code[:2] {
	case "20", "21", "22", "23", "27", "44", "54", "P0": // duplicate keys, values, constraints, view checks, sizes, triggers
		return true
	case "08", "25", "40", "53", "55", "57", "58": // outages and conflicts, even if a trigger raises them
		return false
	case "XX": // hstore before PostgreSQL 16, and PostGIS, report invalid input as an internal error
		return pg.File == "hstore_io.c" || pg.File == "lwgeom_pg.c"
	}
	// Types such as tsvector and ltree report invalid input as a syntax error. A syntax error in SQL has a position.
	invalidInput := pg.Code == "42601" && pg.Position == 0 && pg.InternalPosition == 0 && pg.Where == ""
	raised := pg.Routine == "exec_stmt_raise" // by a trigger, with a custom error code
	return invalidInput || raised || pg.Code == noRight && strings.Contains(pg.Message, "row-level security")
}

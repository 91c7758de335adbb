package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Limits of a statement.
const (
	statementBytes = 1 << 20 // unless a single row is larger
	// statementKeys is the number of keys per DELETE. With many more, the server scans the whole table.
	statementKeys = 500
)

// statements writes rows of one schema to a table, with many rows per statement.
type statements struct {
	link    *link
	insert  string // before the rows
	replace string // after the rows; empty means append-only
	respell string // replaces it in Respell
	remove  string // before the keys
	columns []*encoder
	key     []int    // column indexes in the schema; nil means append-only
	names   []string // of the key, quoted
	exact   []string // per key column, a format that makes a value compare byte by byte; empty if none is required

	schema       *schema.Schema
	plannedFor   []column
	checkedIn    uint64 // the transaction in which refresh last ran
	exactColumns database.ExactColumns
	spelledKeys  []spelledKey
	coerced      []int // see encoder.coercion
	kept, gone   []int32
	detached     []int // columns that are written as NULL
	sql          []byte
}

// foreignMark appears in the error message that rejects a row which would replace a row with another key.
const foreignMark = "9223372036854775807"

// collisionMark replaces it if the keys differ only in their spelling.
const collisionMark = "9223372036854775806"

// newStatements checks that the table accepts the rows, and plans the statements.
func newStatements(l *link, rows *schema.Schema, key []string) (*statements, error) {
	t := l.table
	s := &statements{link: l, schema: rows, plannedFor: t.columns}
	var set []string
	exact := map[string]string{}
	for i := range rows.Fields {
		f := &rows.Fields[i]
		c, err := t.find(f)
		if err != nil {
			return nil, err
		}
		if c.made && !l.mirrors {
			return nil, connector.Permanentf(nil, "column %s of table %s is a generated column; remove it from the sink", f.Name, t.name)
		}
		s.columns = append(s.columns, newEncoder(&f.Type, c))
		s.columns[i].mirrors = l.mirrors
		s.planChecks(i, slices.Contains(key, f.Name))
		exact[f.Name] = c.exactFormat()
		if !c.made && (!slices.Contains(key, f.Name) || exact[f.Name] != "" && f.Name != key[0]) {
			set = append(set, fmt.Sprintf("%s = VALUES(%s)", quote(f.Name), quote(f.Name)))
		}
	}
	for _, c := range t.columns {
		if c.needed && rows.Index(c.name) < 0 {
			return nil, connector.Permanentf(nil, "table %s requires a value for column %s, which has no default", t.name, c.name)
		}
	}
	s.insert = fmt.Sprintf("INSERT INTO %s (%s) VALUES ", t.name, quoteAll(rows.Names()))
	if len(key) == 0 {
		return s, nil
	}
	if err := t.requireKey(key); err != nil {
		return nil, err
	}
	for _, name := range key {
		at := rows.Index(name)
		if at < 0 {
			return nil, connector.Permanentf(nil, "the input columns %s do not include the key column %s", rows, name)
		}
		s.key, s.names, s.exact = append(s.key, at), append(s.names, quote(name)), append(s.exact, exact[name])
	}
	update := func(exactly bool) string {
		return " ON DUPLICATE KEY UPDATE " + strings.Join(append([]string{s.same(exactly)}, set...), ", ")
	}
	s.replace, s.respell = update(l.cfg.Grouped || l.cfg.ExactKeys), update(false)
	s.remove = "DELETE FROM " + t.name + " WHERE "
	return s, nil
}

func (t *table) requireKey(key []string) error {
	if t.keyed(key) {
		return nil
	}
	return connector.Permanentf(nil, "upserts into table %s require a primary key or unique index whose columns are exactly (%s); run CREATE UNIQUE INDEX weir ON %s (%s)", t.name, strings.Join(key, ", "), t.name, quoteAll(key))
}

// refresh adapts keyed statements to the table's current definition, once per transaction. Deletes depend on the types of the
// key columns, Vacate depends on all columns, and upserts would append rows without the key's index. InferType
// requires the current definition too.
func (s *statements) refresh(ctx context.Context) error {
	l, t := s.link, s.link.table
	if s.key == nil && l.cfg.RoundedColumns == nil || l.within && s.checkedIn == l.transactions {
		return nil
	}
	// This reports a missing table, and takes a metadata lock that lasts until the end of the transaction.
	if err := l.Run(ctx, "SELECT 1 FROM "+t.name+" LIMIT 0"); err != nil {
		return err
	}
	if err := s.replan(ctx); err != nil {
		return err
	}
	if s.checkedIn = l.transactions; s.key == nil {
		return nil
	}
	return t.requireKey(l.cfg.Key)
}

// replan plans the statements again if the table was altered.
func (s *statements) replan(ctx context.Context) error {
	l, t := s.link, s.link.table
	columns, err := t.readColumns(ctx, l.conn)
	if err == nil {
		t.columns, err = columns, t.readUniqueIndexes(ctx, l.conn)
	}
	if err != nil {
		return l.cfg.Server.explain(err)
	}
	if !slices.Equal(columns, s.plannedFor) {
		fresh, err := newStatements(l, s.schema, l.cfg.Key)
		if err != nil {
			return err
		}
		*s = *fresh
	}
	return nil
}

// exactFormat returns a format that makes values of a string column compare byte by byte, or an empty string for other
// columns. Most collations ignore case. If a key changes only its case, the delete of the old spelling can arrive from
// another task after the upsert of the new one. The upsert therefore stores the spelling, and a delete matches it exactly.
func (c *column) exactFormat() string {
	switch c.kind {
	case "char": // does not store trailing spaces
		return "CAST(RTRIM(CONVERT(%s USING utf8mb4)) AS BINARY)"
	case "varchar":
		return "CAST(CONVERT(%s USING utf8mb4) AS BINARY)"
	}
	return ""
}

// same assigns the first key column. If another unique index matches a row with a different key, the server would
// overwrite that row, so the expression raises an out-of-range error instead. Such an index can be added at any time.
// With exactly, so does a key with another spelling.
func (s *statements) same(exactly bool) string {
	first, value := s.names[0], s.names[0]
	if s.exact[0] != "" {
		value = "VALUES(" + first + ")"
	}
	var equal, spelled []string
	for i, name := range s.names {
		equal = append(equal, fmt.Sprintf("%s <=> VALUES(%s)", name, name))
		if exact := s.exact[i]; exactly && exact != "" {
			spelled = append(spelled, fmt.Sprintf(exact+" <=> "+exact, name, "VALUES("+name+")"))
		}
	}
	ifEqual := "1"
	if spelled != nil {
		ifEqual = fmt.Sprintf("IF(%s, 1, LENGTH(%s) + %s + 2)", strings.Join(spelled, " AND "), first, collisionMark)
	}
	// Both results of the outer IF have the column's type, because MariaDB cannot combine a UUID with a number.
	return fmt.Sprintf("%[1]s = IF(IF(%s, %s, LENGTH(%[1]s) + %[4]s + 1), %s, %[1]s)", first, strings.Join(equal, " AND "), ifEqual, foreignMark, value)
}

// Respell implements database.Respeller.
func (s *statements) Respell(ctx context.Context, b *batch.Batch, rows []int32) error {
	replace := s.replace
	defer func() { s.replace = replace }()
	s.replace = s.respell
	return s.Write(ctx, b, rows)
}

// Write writes rows with distinct keys.
func (s *statements) Write(ctx context.Context, b *batch.Batch, rows []int32) error {
	if err := s.refresh(ctx); err != nil {
		return err
	}
	if err := s.checkRows(ctx, b, rows); err != nil {
		return err
	}
	alone := !s.link.within
	kept, gone := s.kept, s.gone
	for len(kept)+len(gone) > 0 {
		if len(gone) > 0 {
			gone = s.removal(b, gone)
		} else if err := s.checkLenient(ctx, b, kept[0], s.link.Run); err != nil {
			return err
		} else {
			kept = s.insertion(b, kept)
		}
		if alone && !s.link.within && len(kept)+len(gone) > 0 { // a single statement is a transaction
			if err := s.link.Begin(ctx); err != nil {
				return err
			}
		}
		if err := s.link.Run(ctx, string(s.sql)); err != nil {
			if alone && s.link.within && s.link.Run(ctx, "ROLLBACK") != nil {
				s.link.Close()
			}
			return err
		}
	}
	if alone && s.link.within {
		return s.link.Run(ctx, "COMMIT")
	}
	return nil
}

// insertion builds a statement for the first rows and returns the remaining ones.
func (s *statements) insertion(b *batch.Batch, rows []int32) (rest []int32) {
	s.sql = append(s.sql[:0], s.insert...)
	lenient := s.hasInvalidEnum(b, int(rows[0]))
	if lenient {
		s.sql = append(s.sql[:0], lenientInsert+strings.TrimPrefix(s.insert, "INSERT")...)
	}
	for n, row := range rows {
		if n > 0 && (len(s.sql) > statementBytes || lenient || s.hasInvalidEnum(b, int(row))) {
			rest = rows[n:]
			break
		}
		if n > 0 {
			s.sql = append(s.sql, ',')
		}
		s.appendRow(b, int(row), false)
	}
	s.sql = append(s.sql, s.replace...)
	return rest
}

// appendRow appends the values of a row. With validEnums, the first label replaces an invalid ENUM value.
func (s *statements) appendRow(b *batch.Batch, row int, validEnums bool) {
	s.sql = append(s.sql, '(')
	for i, e := range s.columns {
		if i > 0 {
			s.sql = append(s.sql, ',')
		}
		switch {
		case e.column.made:
			s.sql = append(s.sql, "DEFAULT"...)
		case slices.Contains(s.detached, i):
			s.sql = append(s.sql, null...)
		case validEnums && e.isInvalidEnum(&b.Columns[i], row):
			s.sql = append(s.sql, '1')
		default:
			s.sql = e.value(s.sql, &b.Columns[i], row)
		}
	}
	s.sql = append(s.sql, ')')
}

// removal is like insertion, for deleted rows.
func (s *statements) removal(b *batch.Batch, rows []int32) (rest []int32) {
	if s.key == nil {
		s.removeEqualRow(b, int(rows[0]))
		return rows[1:]
	}
	n := min(len(rows), statementKeys)
	s.sql = append(s.sql[:0], s.remove...)
	for i, row := range rows[:n] {
		if i > 0 {
			s.sql = append(s.sql, " OR "...)
		}
		s.sql = append(s.sql, '(')
		for j, at := range s.key {
			if j > 0 {
				s.sql = append(s.sql, " AND "...)
			}
			s.sql = append(append(s.sql, s.names[j]...), " = "...)
			key := s.columns[at].writtenKey(&b.Columns[at], int(row))
			s.sql = s.columns[at].column.appendStored(s.sql, key)
			if exact := s.exact[j]; exact != "" {
				s.sql = fmt.Appendf(s.sql, " AND "+exact+" = "+exact, s.names[j], key)
			}
		}
		s.sql = append(s.sql, ')')
	}
	return rows[n:]
}

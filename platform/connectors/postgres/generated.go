package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// The WAL omits generated columns. Their expressions are immutable, so the server computes them again from the logged values.
// If some of those are unavailable, the row is looked up like one with unchanged TOAST values.

// unloggedColumn is the index in changes.columns of a generated column.
const unloggedColumn = -2

func (t *table) generates(name string) bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return c.made && c.name == name })
}

// recordText returns the new row of a message as a literal of the table's row type, or nil if the message lacks a value.
func (r *tableReader) recordText(m *change) []byte {
	var text []byte
	for i := range r.table.columns {
		c := &r.table.columns[i]
		text = append(text, "(,"[min(i, 1)])
		switch at := slices.Index(r.changes.names, c.name); {
		case c.made:
		case at < 0 || at >= len(m.is) || m.is[at].unchanged:
			return nil
		case m.is[at].text != nil:
			text = appendQuoted(text, m.is[at].text)
		}
	}
	return append(text, ')')
}

// compute sets the values of the rows that have a record, and reports whether that was all of them.
func (r *tableReader) compute(ctx context.Context, c *pgconn.PgConn) (all bool, err error) {
	var rows []*missing
	var records [][]byte
	for i := range r.changes.lacking {
		if miss := &r.changes.lacking[i]; miss.record != nil {
			rows, records = append(rows, miss), append(records, miss.record)
		}
	}
	if rows == nil {
		return false, nil
	}
	if r.changes.expressions == "" {
		found, err := r.lookUp(ctx, c, "SELECT string_agg(COALESCE((SELECT '(' || pg_get_expr(adbin, adrelid) || ')::' || format_type(atttypid, atttypmod) "+
			"FROM pg_attribute JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum WHERE attrelid = "+tableOID+" AND attname = name AND attgenerated <> ''), '0 / 0'), ', ' ORDER BY n) "+
			"FROM unnest($2::text[]) WITH ORDINALITY AS u(name, n)", []byte(r.table.oid), arrayText(r.unloggedNames()))
		if err != nil {
			return false, err
		}
		r.changes.expressions = string(found[0][0])
	}
	found, err := r.lookUp(ctx, c, "SELECT "+r.changes.expressions+" FROM unnest($1::text[]::"+r.table.name+"[]) AS logged", arrayText(records))
	if codeOf(err) != "" && !r.changes.locked { // the table has been altered since, or a column is no longer generated
		return false, nil
	}
	for i, computed := range found {
		rows[i].values = make([][]byte, len(r.changes.columns))
		for column, at := range r.changes.columns {
			if at == unloggedColumn {
				rows[i].values[column], computed = computed[0], computed[1:]
			}
		}
	}
	return len(found) == len(r.changes.lacking), err
}

func (r *tableReader) unloggedNames() (names []string) {
	for i, at := range r.changes.columns {
		if at == unloggedColumn {
			names = append(names, r.cfg.Schema.Fields[i].Name)
		}
	}
	return names
}

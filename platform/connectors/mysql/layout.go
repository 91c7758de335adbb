package mysql

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// definition is a column as it was defined at a position of the binlog. It is stored in positions.
type definition struct {
	Name    string `json:"name"`
	Kind    string `json:"kind"` // int, enum, ...; empty if it is unknown
	Type    string `json:"type"` // int unsigned, enum('a','b'), ...
	Charset string `json:"charset,omitempty"`
	// Inherits is set if Charset is also the table's default.
	Inherits bool `json:"inherits,omitempty"`
	// AutoIncrement is false in positions of earlier versions.
	AutoIncrement bool `json:"auto_increment,omitempty"`
	// Expression is set for a generated column.
	Expression string `json:"expression,omitempty"`
}

func (t *table) definitions() []definition {
	out := make([]definition, len(t.columns))
	for i, c := range t.columns {
		out[i] = definition{Name: c.name, Kind: c.kind, Type: c.full, Charset: c.chars, Inherits: c.chars != "" && c.chars == t.charset, AutoIncrement: c.auto, Expression: c.formula}
	}
	return out
}

func isZerofill(columnType string) bool { return strings.HasSuffix(columnType, " zerofill") }

func indexOf(columns []definition, name string) int {
	return slices.IndexFunc(columns, func(d definition) bool { return strings.EqualFold(d.Name, name) })
}

// logTypes lists the binlog types of the column types that are not stored as a kind of blob.
var logTypes = map[string][]byte{
	"tinyint": {gomysql.MYSQL_TYPE_TINY}, "smallint": {gomysql.MYSQL_TYPE_SHORT}, "mediumint": {gomysql.MYSQL_TYPE_INT24}, "int": {gomysql.MYSQL_TYPE_LONG}, "bigint": {gomysql.MYSQL_TYPE_LONGLONG},
	"float": {gomysql.MYSQL_TYPE_FLOAT}, "double": {gomysql.MYSQL_TYPE_DOUBLE}, "decimal": {gomysql.MYSQL_TYPE_NEWDECIMAL}, "year": {gomysql.MYSQL_TYPE_YEAR}, "bit": {gomysql.MYSQL_TYPE_BIT},
	"date": {gomysql.MYSQL_TYPE_DATE}, "time": {gomysql.MYSQL_TYPE_TIME, gomysql.MYSQL_TYPE_TIME2},
	"datetime": {gomysql.MYSQL_TYPE_DATETIME, gomysql.MYSQL_TYPE_DATETIME2}, "timestamp": {gomysql.MYSQL_TYPE_TIMESTAMP, gomysql.MYSQL_TYPE_TIMESTAMP2},
	"varchar": {gomysql.MYSQL_TYPE_VARCHAR, gomysql.MYSQL_TYPE_VAR_STRING}, "varbinary": {gomysql.MYSQL_TYPE_VARCHAR, gomysql.MYSQL_TYPE_VAR_STRING},
	"char": {gomysql.MYSQL_TYPE_STRING}, "binary": {gomysql.MYSQL_TYPE_STRING}, "enum": {gomysql.MYSQL_TYPE_STRING}, "set": {gomysql.MYSQL_TYPE_STRING}, "json": {gomysql.MYSQL_TYPE_JSON},
	"uuid": {gomysql.MYSQL_TYPE_STRING}, "inet4": {gomysql.MYSQL_TYPE_STRING}, "inet6": {gomysql.MYSQL_TYPE_STRING},
}

// logged reports whether the binlog can store the column with the given type.
func (d *definition) logged(kind byte) bool {
	own, known := logTypes[d.Kind]
	return !known && d.Kind != "" && kind >= gomysql.MYSQL_TYPE_VECTOR || slices.Contains(own, kind)
}

// layout locates the captured columns in the row images of a table map.
type layout struct {
	source  []byte    // the table map without its table ID; nil if none has been read
	columns []int     // the index of each captured column; -1 if it did not exist yet
	readers []*reader // nil where the index is -1
}

const tableIDBytes = 6

// learn prepares the layout for the rows that follow a table map of the captured table.
func (r *tableReader) learn(ctx context.Context, m *replication.TableMapEvent, body []byte) error {
	if bytes.Equal(r.changes.layout.source, body[tableIDBytes:]) {
		return nil
	}
	named, later := len(m.ColumnName) > 0, ""
	if r.unusable || !named && !slices.EqualFunc(r.at.Columns, m.ColumnType, func(d definition, kind byte) bool { return d.logged(kind) }) {
		var err error
		if later, err = r.resolve(ctx); err != nil {
			return r.withLatestDDL(ctx, err)
		}
		r.unusable = false
	}
	l, ok, err := r.place(m)
	if err != nil {
		return err
	}
	if !ok {
		cause := alteredWithoutBinlog
		if later != "" {
			cause = fmt.Sprintf("the table was altered again by %.200q before the rows were read", later)
		}
		return r.unidentifiedColumns(cause + "; to prevent this, run SET GLOBAL binlog_row_metadata = 'FULL'")
	}
	if slices.Contains(l.columns, -1) { // it is NULL if it was added later, and an error if it was dropped
		if err := r.log.withConnection(ctx, func(c *conn) error { return r.describe(ctx, c) }); err != nil {
			return r.withLatestDDL(ctx, err)
		}
	}
	l.source = body[tableIDBytes:]
	r.changes.layout = l
	return nil
}

// place finds the captured columns by their names in the table map, or else by their order in the stored definition.
func (r *tableReader) place(m *replication.TableMapEvent) (l layout, ok bool, err error) {
	defer recoverInvalid(&err)
	columns := r.at.Columns
	if len(m.ColumnName) > 0 {
		columns = r.loggedDefinitions(m)
	} else if columns == nil {
		return l, false, nil
	}
	enums, sets := m.EnumStrValueMap(), m.SetStrValueMap()
	for _, name := range r.cfg.Schema.Names() {
		at := indexOf(columns, name)
		if at < 0 || at >= len(m.ColumnType) {
			l.columns, l.readers = append(l.columns, -1), append(l.readers, nil)
			continue
		}
		if len(m.ColumnName) == 0 && !columns[at].logged(m.ColumnType[at]) {
			return l, false, nil
		}
		values, err := newReader(&columns[at], m.ColumnType[at], m.ColumnMeta[at], r.log.master.repertoires[columns[at].Charset])
		if err != nil {
			return l, false, err
		}
		if logged := slices.Concat(enums[at], sets[at]); len(logged) > 0 {
			for i, label := range logged {
				converted, err := values.convert([]byte(label), 0)
				if err != nil {
					return l, false, err
				}
				logged[i] = string(converted)
			}
			values.labels, values.masked = logged, nil
		}
		l.columns, l.readers = append(l.columns, at), append(l.readers, values)
	}
	return l, true, nil
}

// loggedDefinitions derives the columns from a table map that was written with binlog_row_metadata = FULL.
func (r *tableReader) loggedDefinitions(m *replication.TableMapEvent) []definition {
	unsigned, collations, labelCollations := m.UnsignedMap(), m.CollationMap(), m.EnumSetCollationMap()
	out := make([]definition, len(m.ColumnName))
	for i, name := range m.ColumnNameString() {
		if at := indexOf(r.at.Columns, name); at >= 0 && r.at.Columns[at].logged(m.ColumnType[i]) {
			out[i] = r.at.Columns[at]
			continue
		}
		d := definition{Name: name, Charset: r.log.master.charsets[collations[i]+labelCollations[i]]} // at most one is set
		if unsigned[i] {
			d.Type = "unsigned"
		}
		if c := r.table.column(name); c != nil {
			if d.Charset = cmp.Or(d.Charset, c.chars); isZerofill(c.full) {
				d.Type += " zerofill"
			}
			if c.kind == "double" && m.ColumnType[i] == gomysql.MYSQL_TYPE_DOUBLE { // the table map lacks the scale
				d.Type = c.full
			}
			if mariaTypeBytes[c.kind] > 0 && m.ColumnType[i] == gomysql.MYSQL_TYPE_STRING && cmp.Or(d.Charset, "binary") == "binary" {
				d.Kind, d.Charset = c.kind, ""
			}
		}
		if d.Charset == "binary" {
			d.Kind = "binary"
		}
		out[i] = d
	}
	return out
}

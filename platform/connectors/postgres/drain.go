package postgres

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// The functions in this file read a draining table, which the catalog no longer describes; see cdc.Table.Draining.

func (r *tableReader) inCatalog() bool { return !r.Draining }

// useStoredTable plans how the rows are read from the mirror's stored definition.
func (r *tableReader) useStoredTable() (err error) {
	t := &table{oid: r.at.Table, id: number([]byte(r.at.Table)), relation: 'r'}
	if t.name, err = r.cfg.Table.Quoted(quote); err != nil {
		return err
	}
	rows := &rowReader{RowReader: database.NewRowReader("postgres:"+t.name, r.cfg.Schema, r.cfg.Key)}
	for i, c := range r.cfg.member.Columns {
		typ := &r.cfg.Schema.Fields[i].Type
		k := storedKind(typ, c.Native)
		if c.Custom { // it may be a domain over an enum; see kind.operand
			k.category = 'E'
		}
		rows.Columns, rows.kinds = append(rows.Columns, newDecoder(typ, k)), append(rows.kinds, k)
	}
	if r.at.Copying {
		r.EndDrain()
	}
	r.at.Copying, r.at.SnapshotAfter, r.at.AwaitXID = false, 0, 0
	r.table, r.rows, r.Rows, r.publication = t, rows, rows.RowReader, r.preferredPublication()
	return nil
}

// storedKind returns what a decoder and a lookup require of the type of a mirrored column.
func storedKind(t *schema.Type, native string) *kind {
	k := &kind{name: native, delimiter: ','}
	switch {
	case t.Kind == schema.Binary:
		k.oid = byteaOID
	case t.Kind == schema.List:
		k.elem = storedKind(t.Elem, native)
	case strings.HasPrefix(native, "box"):
		k.delimiter = ';'
	}
	return k
}

// learnStored is learn for a draining table. It ends the drain unless the WAL's description starts with the stored columns.
func (r *tableReader) learnStored(ctx context.Context, named *relation) error {
	if err := r.settle(ctx); err != nil {
		return err
	}
	types, err := r.log.typeNames(ctx, named.columns)
	if err != nil {
		return err
	}
	name, _ := r.cfg.Table.Parts() // useStoredTable has checked it
	c, next, described := &r.changes, 0, named.name == strings.Join(name, ".") && named.identifies(r.cfg.Key)
	c.columns = nil
	for _, stored := range r.cfg.member.Columns {
		if next == len(named.columns) || named.columns[next].name != stored.Name {
			c.columns, described = append(c.columns, unloggedColumn), described && stored.Generation != ""
			continue
		}
		if oid := named.columns[next].oid; oid < firstUserOID {
			described = described && types[next] == stored.Native
		} else if r.at.Catalog != nil { // the type may have been dropped
			logged := strconv.FormatUint(uint64(oid), 10)
			described = described && cmp.Or(r.at.Catalog.Columns[stored.Name].Type, logged) == logged
		}
		c.columns, next = append(c.columns, next), next+1
	}
	if !described {
		r.EndDrain()
	}
	return nil
}

// typeNames returns the types of logged columns, with their lengths and precisions.
func (l *logReader) typeNames(ctx context.Context, columns []relationColumn) (names []string, _ error) {
	side, err := l.aside(ctx)
	if err != nil {
		return nil, err
	}
	var oids, modifiers [][]byte
	for _, c := range columns {
		oids, modifiers = append(oids, strconv.AppendUint(nil, uint64(c.oid), 10)), append(modifiers, strconv.AppendInt(nil, int64(c.modifier), 10))
	}
	rows, err := query(ctx, side, "SELECT format_type(type, modifier) FROM unnest($1::oid[], $2::int[]) WITH ORDINALITY AS c(type, modifier, n) ORDER BY n",
		string(arrayText(oids)), string(arrayText(modifiers)))
	for _, v := range rows {
		names = append(names, string(v[0]))
	}
	return names, err
}

// currentName returns the name that a captured column has now, or "" if it cannot be queried.
func (r *tableReader) currentName(column int) string {
	switch {
	case !r.Draining:
		return r.cfg.Schema.Fields[column].Name
	case r.cfg.member.Drain.Names == nil:
		return ""
	}
	return r.cfg.member.Drain.Names[column]
}

// canLookUp reports whether rows can be queried by their key.
func (r *tableReader) canLookUp() bool {
	return !r.Draining || !r.keyless() && !slices.ContainsFunc(r.rows.Key, func(i int) bool { return r.currentName(i) == "" })
}

var errDroppedValue = errors.New("the WAL omits an unchanged TOAST value or a generated value of this row, and its column or table was dropped before the value could be read")

// checkDroppedValues returns an error if the new row of a message cannot be completed. needed is false if the message leaves all
// dropped columns unchanged, in which case the following snapshot has the rest of the row.
func (r *tableReader) checkDroppedValues(m *change) (needed bool, err error) {
	for i, at := range r.changes.columns {
		dropped := r.currentName(i) == "" || !r.canLookUp()
		if dropped && m.omits(at) {
			err = errDroppedValue
		}
		needed = needed || dropped && (!m.omits(at) || at == unloggedColumn)
	}
	return needed || err == nil, err
}

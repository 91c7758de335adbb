package postgres

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// rowReader builds rows from values in text format.
type rowReader struct {
	*database.RowReader
	kinds []*kind // the table's types of the columns
}

// newRowReader plans how the columns of a schema are read from a table.
func newRowReader(t *table, rows *schema.Schema, key []string, exactFloats, exactDecimals bool) (*rowReader, error) {
	r := &rowReader{RowReader: database.NewRowReader("postgres:"+t.name, rows, key)}
	for i := range rows.Fields {
		f := &rows.Fields[i]
		c, err := t.find(f)
		if err != nil {
			return nil, err
		}
		d := newDecoder(&f.Type, c.kind)
		for inner := d; inner != nil; inner = inner.items {
			// Rounding a key would merge different rows.
			inner.round = !exactDecimals && c.anyScale && inner.typ.Kind == schema.Decimal && !slices.Contains(key, f.Name)
			inner.exact = exactFloats && (inner.typ.Kind == schema.Float32 || inner.typ.Kind == schema.Float64 && (c.kind.oid == numericOID || c.kind.oid == int8OID))
		}
		r.Columns, r.kinds = append(r.Columns, d), append(r.kinds, c.kind)
	}
	return r, nil
}

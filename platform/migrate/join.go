package migrate

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// convertJoin encodes each stored row again. Both layouts start with the event time:
//
//	| event time 8 | the columns, formerly as in abi/row with IDs from 1, and now packed |
func convertJoin(o *jobgraph.Operator) (converter, error) {
	type side struct {
		rows   *frame.Builder
		format *packed.Format
		fields []schema.Field
	}
	sides := map[string]side{}
	for _, s := range o.State {
		columns := &schema.Schema{}
		if s.Value != "" { // the right input can consist of its key
			var err error
			if columns, err = schema.Parse(s.Value); err != nil {
				return converter{}, err
			}
		}
		sides[s.Name] = side{frame.NewBuilder(columns), packed.NewWithSignedZero(columns), columns.Fields}
	}
	return converter{convert: func(e *state.Entry) (bool, error) {
		s, ok := sides[e.State]
		if !ok || len(e.Value) < wordBytes {
			return false, errEntry
		}
		s.rows.Reset()
		if err := readRow(s.rows, s.fields, e.Value[wordBytes:]); err != nil {
			return false, err
		}
		e.Value = s.format.Append(slices.Clone(e.Value[:wordBytes]), s.rows.Columns(), 0)
		return true, nil
	}}, nil
}

// readRow appends a row of abi/row, which omits its nulls.
func readRow(out *frame.Builder, fields []schema.Field, encoded []byte) error {
	r := row.NewReader(encoded)
	id, _, more := r.Next()
	for i, f := range fields {
		c := out.Column(i)
		if !more || id != i+1 {
			if !f.Type.Nullable {
				return errEntry
			}
			c.AppendNull()
			continue
		}
		switch f.Type.Kind {
		case schema.Bool:
			c.AppendBool(r.Bool())
		case schema.Float32:
			c.AppendFloat32(float32(r.Float64()))
		case schema.Float64:
			c.AppendFloat64(r.Float64())
		case schema.Decimal:
			_, hi, lo := r.Decimal()
			c.AppendDecimal(hi, lo)
		case schema.Utf8, schema.Binary:
			c.AppendBytes(r.Bytes())
		default:
			if !c.AppendInt(r.Int()) {
				return errEntry
			}
		}
		id, _, more = r.Next()
	}
	return r.Err()
}

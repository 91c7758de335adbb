package query

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Supplied is a table whose rows the caller of a query provides, such as a system catalog.
// Its values are nil, strings, booleans, float64 or integers of any size.
type Supplied struct {
	Fields []query.Field
	Rows   [][]any
}

// suppliedSource reads the wanted columns of a supplied table.
type suppliedSource struct {
	*Supplied
	wanted *schema.Schema
}

// Splits implements connector.Source.
func (*suppliedSource) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: "rows"}}, nil
}

// Open implements connector.Source.
func (s *suppliedSource) Open(ctx context.Context, _ connector.Split, _ connector.Position) (connector.Reader, error) {
	return pushed(ctx, s.read), nil
}

// Close implements connector.Source.
func (*suppliedSource) Close() error { return nil }

func (s *suppliedSource) read(_ context.Context, give func(connector.Fetch) error) error {
	columns := make([]int, len(s.wanted.Fields))
	for i := range columns {
		name := s.wanted.Fields[i].Name
		if columns[i] = slices.IndexFunc(s.Fields, func(f query.Field) bool { return f.Name == name }); columns[i] < 0 {
			return fmt.Errorf("%w: column %s not found in the supplied table", connector.ErrPermanent, name)
		}
	}
	for rows := range slices.Chunk(s.Rows, portionRows) {
		b := batch.NewBuilder(s.wanted)
		for _, row := range rows {
			for i, column := range columns {
				if !appendValue(b.Column(i), reflect.ValueOf(row[column])) {
					return fmt.Errorf("%w: invalid value %v for column %s", connector.ErrPermanent, row[column], s.Fields[column].Name)
				}
			}
			b.EndRow(0)
		}
		if err := give(connector.Fetch{Batch: b.Finish("", 0), Bytes: 1}); err != nil {
			return err
		}
	}
	return nil
}

func appendValue(c *frame.ColumnBuilder, v reflect.Value) bool {
	switch {
	case !v.IsValid():
		c.AppendNull()
	case v.CanInt():
		return c.AppendInt(v.Int())
	case v.CanUint():
		return c.AppendInt(int64(v.Uint()))
	case v.CanFloat():
		c.AppendFloat64(v.Float())
	case v.Kind() == reflect.Bool:
		c.AppendBool(v.Bool())
	default:
		c.AppendString(v.String())
	}
	return true
}

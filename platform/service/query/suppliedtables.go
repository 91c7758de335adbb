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
// Its values are nil, strings, booleans, float64, integers of any size, or slices of these.
type Supplied struct {
	Fields []query.Field
	Rows   [][]any
	// Stream, if it is set, produces the rows instead.
	Stream func(ctx context.Context, emit func(row []any) error) error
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

func (s *suppliedSource) read(ctx context.Context, give func(connector.Fetch) error) error {
	columns := make([]int, len(s.wanted.Fields))
	for i := range columns {
		name := s.wanted.Fields[i].Name
		if columns[i] = slices.IndexFunc(s.Fields, func(f query.Field) bool { return f.Name == name }); columns[i] < 0 {
			return fmt.Errorf("%w: column %s not found in the supplied table", connector.ErrPermanent, name)
		}
	}
	b, size := batch.NewBuilder(s.wanted), 0
	flush := func() error {
		size = 0
		return give(connector.Fetch{Batch: b.Finish("", 0), Bytes: 1})
	}
	err := s.each(ctx, func(row []any) error {
		for i, column := range columns {
			if !appendValue(b.Column(i), reflect.ValueOf(row[column])) {
				return fmt.Errorf("%w: invalid value %v for column %s", connector.ErrPermanent, row[column], s.Fields[column].Name)
			}
			text, _ := row[column].(string)
			size += len(text)
		}
		if b.EndRow(0); b.Len() < portionRows && size < suppliedBatchBytes {
			return nil
		}
		return flush()
	})
	if err != nil || b.Len() == 0 {
		return err
	}
	return flush()
}

const suppliedBatchBytes = 1 << 20

func (s *Supplied) each(ctx context.Context, emit func([]any) error) error {
	if s.Stream != nil {
		return s.Stream(ctx, emit)
	}
	for _, row := range s.Rows {
		if err := emit(row); err != nil {
			return err
		}
	}
	return nil
}

// suppliedTable returns a table of the request, or a system table whose name no object of the namespace has, or nil.
func (t *tables) suppliedTable(name string) *Supplied {
	system := t.views.service.options.SystemTable
	if table := t.supplied[name]; table != nil || system == nil || t.views.followed {
		return table
	}
	if table := system(t.namespace, name); table != nil && !slices.Contains(t.Names(), name) {
		return table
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
	case v.Kind() == reflect.Slice:
		c.AppendList()
		for i := range v.Len() {
			if !appendValue(c.Child(0), v.Index(i)) {
				return false
			}
		}
	default:
		c.AppendString(v.String())
	}
	return true
}

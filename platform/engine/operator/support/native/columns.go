package native

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
)

// JoinSchema returns the columns of two inputs. If optional is set, the columns of the second input are nullable.
func JoinSchema(first, second *schema.Schema, optional bool) (*schema.Schema, error) {
	fields := slices.Clone(first.Fields)
	for _, f := range second.Fields {
		f.Type.Nullable = f.Type.Nullable || optional
		fields = append(fields, f)
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, Refuse("", "cannot combine the columns of both inputs: %v", err)
	}
	return out, nil
}

// Numbered returns the input columns and a row number column, unless its name is empty.
func Numbered(in *schema.Schema, name string) (*schema.Schema, error) {
	if name == "" {
		return in, nil
	}
	out, err := schema.New(append(slices.Clone(in.Fields), schema.Field{Name: name, Type: schema.Of(schema.Int64)})...)
	if err != nil {
		return nil, Refuse("", "invalid output columns: %v", err)
	}
	return out, nil
}

package native

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
)

// JoinSchema is the columns of two inputs; with optional there may be no row of the second.
func JoinSchema(first, second *schema.Schema, optional bool) (*schema.Schema, error) {
	fields := slices.Clone(first.Fields)
	for _, f := range second.Fields {
		f.Type.Nullable = f.Type.Nullable || optional
		fields = append(fields, f)
	}
	out, err := schema.New(fields...)
	if err != nil {
		return nil, Refuse("", "the columns of both sides: %v", err)
	}
	return out, nil
}

// Numbered is the columns of an input with one for a row's number; without a name there is none.
func Numbered(in *schema.Schema, name string) (*schema.Schema, error) {
	if name == "" {
		return in, nil
	}
	out, err := schema.New(append(slices.Clone(in.Fields), schema.Field{Name: name, Type: schema.Of(schema.Int64)})...)
	if err != nil {
		return nil, Refuse("", "the result has %v", err)
	}
	return out, nil
}

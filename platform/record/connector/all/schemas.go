package all

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// What connectors have in common where records are written by a schema.

var (
	bareFormats  = []connector.Choice{{Name: "avro", Doc: "Avro binary encoding without a header"}, {Name: "protobuf", Doc: "a Protobuf message"}}
	tableFormats = []connector.Choice{{Name: "avro", Doc: "Avro object container files"}, {Name: "parquet"}}
)

var schemaField = connector.Field{Name: "schema", Type: connector.Text,
	Doc: "The record schema. For Avro, a JSON schema; by default it is derived from the columns. If records or files carry their " +
		"own Avro schema, this is the reader schema, which supplies field names and defaults. For Protobuf, the text of the " +
		".proto file or a Base64-encoded descriptor set."}

var messageField = connector.Field{Name: "message", Also: []string{"protobuf.message-class-name"}, Type: connector.Text, Doc: "The Protobuf message type. Required if the schema defines several."}

// checkRead holds the schema of a format against the columns, as far as it is known.
func checkRead(spec connector.Spec, v connector.Values, name string, rows *schema.Schema) error {
	return checkSchema(spec, v, name, rows, func(o format.Options) error {
		_, err := formats.NewDecoder(name, rows, o)
		return err
	})
}

func checkWritten(spec connector.Spec, v connector.Values, name string, rows *schema.Schema) error {
	return checkSchema(spec, v, name, rows, func(o format.Options) error {
		_, err := formats.NewEncoder(name, rows, o)
		return err
	})
}

func checkSchema(spec connector.Spec, v connector.Values, name string, rows *schema.Schema, check func(format.Options) error) error {
	if rows == nil || formats.TellsChanges(name) || !formats.HasSchema(name) && v.Text("schema") == "" && v.Text("message") == "" {
		return nil
	}
	if err := check(formatOptions(v)); err != nil {
		return spec.Fault("schema", "%v", err)
	}
	return nil
}

// hidden stands for a secret that is not in its place yet.
const hidden = "${secret:"

// decoders gives what makes decoders of a format.
func decoders(name string, rows *schema.Schema, o format.Options) (func() format.Decoder, error) {
	return maker(func() (format.Decoder, error) { return formats.NewDecoder(name, rows, o) })
}

// maker gives what makes something anew each time. It is made once at once, so that a mistake shows.
func maker[T any](what func() (T, error)) (func() T, error) {
	if _, err := what(); err != nil {
		return nil, err
	}
	return func() T {
		made, err := what()
		if err != nil {
			panic(err) // the same call succeeded above
		}
		return made
	}, nil
}

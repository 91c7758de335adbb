package formatoptions

import (
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// The formats with a schema, for messages and for files.
var (
	BareFormats  = []connector.Choice{{Name: "avro", Doc: "Avro binary encoding without a header"}, {Name: "protobuf", Doc: "a Protobuf message"}}
	TableFormats = []connector.Choice{{Name: "avro", Doc: "Avro object container files"}, {Name: "parquet"}}
)

// SchemaField is the option for the record schema.
var SchemaField = connector.Field{Name: "schema", Type: connector.Text, Role: connector.RoleEncoding,
	Doc: "The record schema. For Avro, the schema definition in JSON. By default, it is derived from the columns. If records or files carry their " +
		"own Avro schema, this is the reader schema, which supplies field names and defaults. For Protobuf, the text of the " +
		".proto file or a Base64-encoded descriptor set. With a schema registry, a source takes the field numbers of its columns from this schema."}

// MessageField is the option for the Protobuf message type.
var MessageField = connector.Field{Name: "message", Also: []string{"protobuf.message-class-name"}, Type: connector.Text, Role: connector.RoleEncoding, Doc: "The Protobuf message type. Required if the schema defines more than one."}

// StrictPresenceField is the option that keeps a sink from writing NULL as a Protobuf default.
var StrictPresenceField = connector.Field{Name: "strict_presence", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true,
	Automatic: func(s connector.Settings) bool { return strings.Contains(s.Text("format"), "protobuf") },
	Doc:       "In Protobuf, a row becomes a dead letter if a NULL would be read as zero or empty, or if it sets several members of a oneof."}

// CheckRead checks that the format can decode the columns, if its schema is known.
func CheckRead(spec connector.Spec, v connector.Values, name string, rows *schema.Schema) error {
	return checkSchema(spec, v, name, rows, func(o format.Options) error {
		_, err := formats.NewDecoder(name, rows, o)
		return err
	})
}

// CheckWrite checks that the format can encode the columns, if its schema is known.
func CheckWrite(spec connector.Spec, v connector.Values, name string, rows *schema.Schema) error {
	return checkSchema(spec, v, name, rows, func(o format.Options) error {
		_, err := formats.NewEncoder(name, rows, o)
		return err
	})
}

func checkSchema(spec connector.Spec, v connector.Values, name string, rows *schema.Schema, check func(format.Options) error) error {
	if rows == nil || formats.TellsChanges(name) || !formats.HasSchema(name) && v.Text("schema") == "" && v.Text("message") == "" {
		return nil
	}
	if err := check(Of(v)); err != nil {
		return spec.Fault("schema", "%v", err)
	}
	return nil
}

// Decoders returns a factory of decoders for a format.
func Decoders(name string, rows *schema.Schema, o format.Options) (func() format.Decoder, error) {
	return Factory(func() (format.Decoder, error) { return formats.NewDecoder(name, rows, o) })
}

// Factory converts a constructor that can fail into one that cannot. It calls the constructor once immediately, to
// report any error.
func Factory[T any](what func() (T, error)) (func() T, error) {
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

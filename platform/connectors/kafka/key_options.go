package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/registry"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

const (
	exceptKey     = "EXCEPT_KEY"
	framedAvroKey = "avro-confluent"
	// keyPrefix distinguishes the schema registry options of keys from those of values.
	keyPrefix = "key_"
)

// keyFields are the options that describe record keys, for sources and sinks.
var keyFields = []connector.Field{
	{Name: "key_format", Also: formatoptions.KeyFormat.Also, Type: connector.Text, Role: connector.RoleKey, Doc: formatoptions.KeyFormat.Doc, Choices: append(slices.Clone(formatoptions.KeyFormat.Choices),
		connector.Choice{Name: "csv"}, connector.Choice{Name: "avro"}, connector.Choice{Name: framedAvroKey}, connector.Choice{Name: formats.FramedJSON})},
	{Name: "value_fields", Also: []string{"value.fields-include"}, Type: connector.Text, Role: connector.RoleEncoding, Doc: "The columns that the record value contains. The default is ALL.",
		Choices: []connector.Choice{{Name: "ALL"}, {Name: exceptKey, Doc: "all but the key columns, which are only in the record key"}}},
	{Name: "key_prefix", Also: []string{"key.fields-prefix"}, Type: connector.Text, Role: connector.RoleKey, Doc: "A prefix that is added to the names of the key columns in the " +
		"table. The field names in the record key do not include it. Requires EXCEPT_KEY."},
	{Name: "key_schema", Also: []string{"key.avro-confluent.schema"}, Type: connector.Text, Role: connector.RoleKey, Doc: "The Avro schema or JSON Schema of the key. By default it is derived from the key columns."},
	{Name: "key_registry", Also: []string{"key.avro-confluent.url", "key.avro-confluent.schema-registry.url"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The URL of the schema registry for keys. Defaults to the value of the registry option."},
	{Name: "key_registry_credentials", Also: []string{"key.avro-confluent.basic-auth.user-info"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "Basic authentication credentials for key_registry, as user:password."},
	{Name: "key_registry_token", Also: []string{"key.avro-confluent.bearer-auth.token"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "A bearer token for key_registry."},
}

var (
	keyColumnsField = connector.Field{Name: "key_columns", Type: connector.Text, Role: connector.RoleEncoding,
		Doc: "A semicolon-separated list of the columns to read from the record key. This option applies if value_fields is EXCEPT_KEY and the topic is not an upsert stream. In SQL, use key.fields."}
	keySubjectField = connector.Field{Name: "key_subject", Also: []string{"key.avro-confluent.subject"}, Type: connector.Text, Role: connector.RoleKey, Public: true,
		Doc: "The subject of the key's schema in the registry. Defaults to TOPIC-key."}
)

// recordLayout is the division of rows between the keys and values of records.
type recordLayout struct {
	spec    connector.Spec
	options connector.Values
	columns []string // of the key
	// split is nil if the value has all columns and any key is raw or JSON, which the value's format handles itself.
	split *rowkey.Split
	// value are the columns of the value, or nil if there are none.
	value *schema.Schema
}

// framedKey reports whether keys reference a schema registry.
func framedKey(v connector.Values) bool { return formats.IsFramed(v.Text("key_format")) }

func textKey(v connector.Values) bool {
	form := rowkey.Form(v.Text("key_format"))
	return form == rowkey.Auto || form == rowkey.Raw || form == rowkey.JSON
}

// layoutOf validates the key options against the columns, which are nil if they are not declared.
func layoutOf(spec connector.Spec, v connector.Values, rows *schema.Schema) (l recordLayout, err error) {
	l = recordLayout{spec: spec, options: v, value: rows, columns: connector.KeyColumns(cmp.Or(v.Text("key"), v.Text("key_columns")), rows)}
	if err := formatoptions.CheckNoMetadataInKey(spec, v, rows, l.columns); err != nil {
		return l, err
	}
	separate, changelog := v.Text("value_fields") == exceptKey, formats.TellsChanges(v.Text("format"))
	switch {
	case !separate && v.Has("key_prefix"):
		return l, spec.Fault("key_prefix", "this option requires value.fields-include = %s", exceptKey)
	case !separate && v.Has("key_columns"):
		return l, spec.Fault("key_columns", "this option requires value_fields = %s", exceptKey)
	case separate && (len(l.columns) == 0 || rows == nil):
		return l, spec.Fault("value_fields", "%s requires key columns: set key.fields, or declare a PRIMARY KEY", exceptKey)
	case separate && changelog:
		return l, spec.Fault("value_fields", "%s is not supported with format %s, whose events contain whole rows", exceptKey, v.Text("format"))
	case !separate && (textKey(v) || changelog || len(l.columns) == 0 || rows == nil):
		return l, nil
	case framedKey(v) && !v.Has("key_registry") && !v.Has("registry"):
		return l, spec.Fault("key_registry", "key format %s requires the URL of a schema registry, such as http://registry:8081", v.Text("key_format"))
	}
	if address := v.Text("key_registry"); address != "" && !strings.Contains(address, connector.SecretPrefix) {
		if err := registry.Check(address); err != nil {
			return l, spec.Fault("key_registry", "%v", err)
		}
	}
	if l.split, err = rowkey.NewSplit(rows, l.columns, v.Text("key_prefix"), separate); err == nil {
		l.split.EmptyAsRow = spec.Kind == sourceSpec.Kind && v.Flag(formatoptions.EmptyAsRow.Name)
		if l.value = l.split.Value; spec.Kind == sourceSpec.Kind && !textKey(v) { // a source can read only some fields of a key
			_, err = formats.NewDecoder(v.Text("key_format"), l.split.Key, l.keyOptions())
		} else {
			_, err = l.keyEncoder(rows, l.keyOptions())
		}
	}
	if err != nil {
		return l, spec.Fault("key", "%v", err)
	}
	return l, nil
}

// withTextKey returns the options for code that knows only raw and JSON keys. JSON accepts any key columns.
func withTextKey(v connector.Values) connector.Values {
	if textKey(v) {
		return v
	}
	return v.WithText("key_format", string(rowkey.JSON))
}

func (l *recordLayout) keyOptions() format.Options {
	return format.Options{Schema: l.options.Text("key_schema"), RecordKey: true, ExactNumbers: l.options.Flag(formatoptions.ExactNumbers)}
}

// keyRegistry returns the options with the schema registry of keys in place of that of values.
func (l *recordLayout) keyRegistry() connector.Values {
	v := l.options
	if v.Has("key_registry") {
		for _, option := range []string{"registry", "registry_credentials", "registry_token"} {
			v = v.WithText(option, v.Text(keyPrefix+option))
		}
	}
	return v.WithText("subject", cmp.Or(v.Text("key_subject"), v.Text("topic")+"-key"))
}

// writtenKey returns the key columns that a sink encodes. A row with a null in any of them gets no key, so they also fit
// a given schema whose fields are not nullable.
func (l *recordLayout) writtenKey() *schema.Schema {
	if !l.options.Has("key_schema") {
		return l.split.Key
	}
	return notNullable(l.split.Key)
}

func notNullable(columns *schema.Schema) *schema.Schema {
	fields := slices.Clone(columns.Fields)
	for i := range fields {
		fields[i].Type.Nullable = false
	}
	key, _ := schema.New(fields...) // the fields come from a valid schema
	return key
}

func (l *recordLayout) keyEncoder(rows *schema.Schema, o format.Options) (*rowkey.Encoder, error) {
	name := l.options.Text("key_format")
	if l.split == nil || rowkey.Form(name) == rowkey.Raw || name == "" && len(l.columns) == 1 {
		return rowkey.NewEncoder(rows, l.columns, rowkey.Form(name))
	}
	keys, err := formats.NewEncoder(cmp.Or(name, string(rowkey.JSON)), l.writtenKey(), o)
	if err != nil {
		return nil, err
	}
	return rowkey.NewEncoderWith(rows, l.columns, keys)
}

// checkKeySchemaIsStable returns an error if a sink that replaces records by key would use the latest of several key
// schemas. The schema ID is part of a key, so a restart after a new version would change every key.
func (l *recordLayout) checkKeySchemaIsStable(ctx context.Context, env connector.Env) error {
	v := l.keyRegistry()
	if !framedKey(v) || v.Flag("auto_register") && v.Text("key_format") == framedAvroKey || v.Has("key_schema") {
		return nil
	}
	c, err := registryOf(l.spec, env, v)
	if err != nil {
		return connector.InvalidConfig(err)
	}
	defer c.Close()
	latest, err := c.Latest(ctx, subjectOf(v))
	if err == nil && latest.Version > 1 && !replacesDerived(v, latest) {
		err = connector.InvalidConfig(fmt.Errorf("subject %s is at version %d, and keys with different schema IDs do not replace each other; "+
			"set key_schema to the schema of the topic's existing keys", subjectOf(v), latest.Version))
	}
	return err
}

// keyEncoders registers the key's schema if necessary, and returns a factory of key encoders.
func (l *recordLayout) keyEncoders(ctx context.Context, env connector.Env, rows *schema.Schema) (func() *rowkey.Encoder, error) {
	o := l.keyOptions()
	if framedKey(l.options) {
		if err := register(ctx, l.spec, env, l.keyRegistry(), l.options.Text("key_format"), l.writtenKey(), &o); err != nil {
			return nil, err
		}
	}
	factory, err := formatoptions.Factory(func() (*rowkey.Encoder, error) { return l.keyEncoder(rows, o) })
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return factory, nil
}

func (l *recordLayout) valueEncoder(name string, o format.Options) (format.Encoder, error) {
	e, err := formats.NewEncoder(name, l.value, o)
	if err != nil || l.split == nil {
		return e, err
	}
	return l.split.ValueEncoder(e), nil
}

// decoders returns a factory of record decoders. o are the options of the value's format.
func (l *recordLayout) decoders(env connector.Env, name string, o format.Options) (func() format.Decoder, error) {
	keyOptions, framed := l.keyOptions(), framedKey(l.options)
	if keyOptions.ExactTimes = o.ExactTimes; l.split != nil && len(o.ExactTimes) > 0 {
		keyOptions.ExactTimes = slices.Concat(o.ExactTimes, l.split.Key.Names()) // which lack the prefix of key columns
	}
	registered := framed && len(o.Key) > 0 && l.keyRegistry().Has("registry")
	checked := registered && keyOptions.Schema != "" && l.options.Text("key_format") == framedAvroKey
	if registered || framed && l.split != nil {
		var err error
		if keyOptions.Schemas, err = registryOf(l.spec, env, l.keyRegistry()); err != nil {
			return nil, err
		}
	}
	var compared *schema.Schema // the key columns, if the value has them too
	if l.split != nil && l.options.Text("value_fields") != exceptKey {
		compared = l.split.Key
	}
	return formatoptions.Factory(func() (format.Decoder, error) {
		d, err := l.decoder(name, o, keyOptions)
		if changes, ok := d.(format.Changes); ok && err == nil && checked {
			return formats.CheckAvroKeys(changes, compared, keyOptions)
		}
		return d, err
	})
}

func (l *recordLayout) decoder(name string, o, keyOptions format.Options) (_ format.Decoder, err error) {
	if formats.TellsChanges(name) && len(o.Key) > 0 {
		return l.changelogDecoder(name, o, keyOptions)
	}
	if l.split == nil {
		return formats.NewDecoder(name, l.value, o)
	}
	keyFormat, upsert := l.options.Text("key_format"), len(o.Key) > 0
	var keys, values format.Decoder
	if textKey(l.options) {
		keys, err = rowkey.NewTextDecoder(l.split.Key, rowkey.Form(keyFormat), format.Options{ExactTimes: keyOptions.ExactTimes, CheckNames: o.CheckNames})
	} else {
		keys, err = formats.NewDecoder(keyFormat, l.split.Key, keyOptions)
	}
	if o.Key = nil; err == nil && l.value != nil {
		values, err = formats.NewDecoder(name, l.value, o)
	}
	return l.split.Decoder(keys, values, upsert), err
}

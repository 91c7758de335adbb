package all

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

// What connectors of records have in common where rows replace or take back others:
// those of logs, whose records have keys, and of files, whose have none.

// writtenChanges and readChanges are the formats of records that tell of changes.
var (
	writtenChanges = []connector.Choice{{Name: "debezium-json", Doc: "Debezium change events"}, {Name: "changelog-json", Doc: "rows with their change type"}}
	readChanges    = append(slices.Clone(writtenChanges), connector.Choice{Name: "maxwell-json", Doc: "Maxwell change events"}, connector.Choice{Name: "canal-json", Doc: "Canal change events"})
	readFormats    = slices.Concat(formatNames, readChanges)
	writeFormats   = slices.Concat(formatNames, writtenChanges)
)

// keyFormat says how a record's key is written.
var keyFormat = connector.Field{Name: "key_format", Also: []string{"key.format"}, Type: connector.Text,
	Doc:     "The format of the record key. The default is raw for one key column and json for several.",
	Choices: []connector.Choice{{Name: string(rowkey.Raw), Doc: "the column's value as a string"}, {Name: string(rowkey.JSON), Doc: "a JSON object with the key columns"}}}

// readKeyFields are the options by which a log is read as a table.
var readKeyFields = []connector.Field{
	{Name: "key", Type: connector.Text, Public: true, Doc: "The key columns, separated by semicolons. If set, the topic is read as an upsert stream: a record replaces the previous " +
		"record with the same key, and a record without a value deletes the key."},
	keyFormat,
}

// readModeOf says what the rows of a source do to earlier ones.
func readModeOf(spec connector.Spec, v connector.Values, rows *schema.Schema, traits *connector.SourceTraits) error {
	traits.Key = connector.KeyColumns(v.Text("key"), rows)
	switch changes := formats.TellsChanges(v.Text("format")); {
	case len(traits.Key) == 0 && changes:
		traits.Mode = connector.Retract
		return nil
	case len(traits.Key) == 0:
		return nil
	case rows == nil:
		return spec.Fault("key", "the columns must be declared")
	}
	traits.Mode = connector.Upsert
	return checkKey(spec, v, rows, traits.Key)
}

func checkKey(spec connector.Spec, v connector.Values, rows *schema.Schema, key []string) error {
	if _, err := rowkey.NewEncoder(rows, key, rowkey.Form(v.Text("key_format"))); err != nil {
		return spec.Fault("key", "%v", err)
	}
	return nil
}

// writtenModes are those that a sink takes.
func writtenModes(spec connector.Spec, v connector.Values, rows *schema.Schema) ([]connector.Mode, error) {
	key, name := connector.KeyColumns(v.Text("key"), rows), v.Text("format")
	modes := []connector.Mode{connector.Append}
	switch {
	case formats.TellsChanges(name):
		modes = []connector.Mode{connector.Retract, connector.Append}
	case len(key) > 0 && name != columnsFormat && name != "raw":
		modes = append(modes, connector.Upsert)
	}
	if len(key) == 0 || rows == nil {
		return modes, nil
	}
	return modes, checkKey(spec, v, rows, key)
}

// keyed are the options of a format with the key by which rows replace each other.
func keyed(v connector.Values, rows *schema.Schema) format.Options {
	o := formatOptions(v)
	o.Key, o.KeyForm = connector.KeyColumns(v.Text("key"), rows), v.Text("key_format")
	return o
}

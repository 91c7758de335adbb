package sqlfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/datagen"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// defaultSuccessDelay is how long a directory must be idle before the success-file policy writes its _SUCCESS file.
const defaultSuccessDelay = "1m"

// starts maps Flink's startup modes to the start positions of a topic.
var starts = map[string]string{"earliest-offset": "earliest", "latest-offset": "latest"}

// connect resolves the connector of a table, and rejects unknown options.
func (t *table) connect(d *syntax.CreateTable) error {
	kind := t.options["connector"]
	if kind == "" {
		return refuse(d, "add WITH ('connector' = 'topic', 'topic' = '…', 'format' = 'json')", "table %s is missing the 'connector' option", t.Name)
	}
	at := func(option string) syntax.Node {
		if column, ok := strings.CutPrefix(option, "metadata."); ok {
			if i := slices.IndexFunc(d.Columns, func(c syntax.ColumnDefinition) bool { return c.Name.Text == column }); i >= 0 {
				return d.Columns[i].Name
			}
		}
		if i := slices.IndexFunc(d.Options, func(o syntax.Option) bool { return o.Key == option }); i >= 0 {
			return d.Options[i]
		}
		return d
	}
	if kind == "weir" {
		kind = connectors.Topic
	}
	c, err := connectors.Find(kind)
	if err != nil {
		return refuse(at("connector"), "", "%v", err)
	}
	t.connector, t.with = c, map[string]string{}
	if len(d.Folders) > 0 && c.Name != connectors.File {
		if c.Sink == nil || !c.Sink.Spec.Has("partition") {
			return refuse(d.Folders[0], "remove PARTITIONED BY", "this connector does not support PARTITIONED BY")
		}
		t.with["partition"] = strings.Join(t.folders, ";")
		for _, name := range t.folders { // rows have these columns too
			delete(t.metadata, name)
		}
		t.folders = nil
	}
	written := map[string]string{} // Weir's name of an option -> its name as written
	for _, o := range d.Options {
		name := o.Key
		ofFormat := strings.TrimPrefix(name, "value.")
		fixed := slices.Concat(fixedTableOptions[name], fixedTableOptions[ofFormat], fixedTableOptions[strings.TrimPrefix(name, "key.")])
		warning := ignoredTableOptions.warning(ofFormat)
		switch {
		case name == "connector", name == nullableKeyOption && hasNullableKey(d):
			continue
		case slices.ContainsFunc(fixed, func(value string) bool { return strings.EqualFold(value, o.Value) }):
			continue
		case name == serverZoneOption && t.hasOption(timeZoneOption): // see applyServerZone
			continue
		case name == formatoptions.RequireInstantsField.Name && c.InstantType != "" && !t.hasOption(name):
			required, err := strconv.ParseBool(strings.ToLower(o.Value))
			if t.storesUTC = !required; err != nil {
				return refuse(o, "use 'true' or 'false'", "invalid value '%s' for %s", o.Value, name)
			}
			continue
		case t.hasOption(name) && renamed[name] == "" && name != "scan.startup.mode":
		case name == "lookup.cache" && strings.EqualFold(o.Value, "NONE"):
			if t.hasOption(connector.CacheRows) {
				t.with[connector.CacheRows] = "0"
			}
			continue
		case name == "sink.partition-commit.policy.kind" && o.Value == "success-file" && t.hasOption("success_file_delay"):
			if t.options["sink.partition-commit.delay"] == "" && t.options["success_file_delay"] == "" {
				t.with["success_file_delay"] = defaultSuccessDelay
			}
			continue
		case len(fixed) > 0:
			return refuse(o, "use '"+fixed[0]+"', or remove the option", "%s = %q is not supported", name, o.Value)
		case warning != "":
			t.warn(o, warning, "remove the option")
			continue
		case name == "scan.startup.mode" && starts[o.Value] != "":
			t.with["start"] = starts[o.Value]
			continue
		case name == isolateOption:
			if err := t.setIsolated(o); err != nil {
				return err
			}
			continue
		case strings.HasPrefix(name, watermarkPrefix):
			if err := t.watermarks.set(o); err != nil {
				return err
			}
			continue
		case name == "sink.parallelism":
			r, ok := pipelinespec.ParseRange(o.Value)
			if t.sinkParallelism = r.Least; !ok || r.Least != r.Most {
				return refuse(o, "use a number from 1 to 256", "invalid value '%s' for %s", o.Value, name)
			}
			continue
		case name == "scan.bounded.mode":
			if o.Value != "latest-offset" && o.Value != "unbounded" {
				return refuse(o, "use 'latest-offset' or 'unbounded'", "unsupported bounded mode %q", o.Value)
			}
			t.with["bounded"] = fmt.Sprint(o.Value == "latest-offset")
			continue
		case renamed[name] != "" || renamed[ofFormat] != "":
			name = cmp.Or(renamed[name], renamed[ofFormat])
		}
		t.with[name], written[name] = o.Value, o.Key
	}
	if t.isFile() && t.with["format"] == "" {
		if implied := formats.OfFile(t.with["path"]); implied != "" {
			t.with["format"] = implied
		}
	}
	if c.Name == datagen.Connector.Name {
		t.limitGeneratedStrings()
	}
	if t.readsToEnd && c.Name != connectors.Topic && c.Source != nil && c.Source.Spec.Has("bounded") && t.with["bounded"] == "" {
		t.with["bounded"] = "true" // the query service bounds topics
	}
	t.declareOptionalColumns()
	if err := errors.Join(t.describe(), t.describeKey()); err != nil {
		return refuse(at("format"), "", "table %s: %v", t.Name, err)
	}
	if err := t.about(); err != nil {
		var field *connector.FieldError
		if errors.As(err, &field) {
			option := field.Field
			for name, w := range written {
				if name == field.Field || c.Source != nil && c.Source.Spec.Called(name, field.Field) || c.Sink != nil && c.Sink.Spec.Called(name, field.Field) {
					option = w
				}
			}
			return refuse(at(option), "", "%s: %s", option, field.Reason)
		}
		return refuse(at("connector"), "", "table %s: %v", t.Name, err)
	}
	return nil
}

// given returns the connector's options for some of the table's columns. Only the PRIMARY KEY becomes its upsert key.
func (t *table) given(spec connector.Spec, fields []query.Field) map[string]any {
	with := maps.Clone(t.with)
	t.guardInferredColumns(spec, with)
	if padded := t.paddedKey(); padded != "" && spec.Has(connector.PaddedColumns) {
		with[connector.PaddedColumns] = cmp.Or(with[connector.PaddedColumns], padded)
	}
	if spec.Has(connector.ConflictTimeout) && with[connector.ConflictTimeout] == "" {
		with[connector.ConflictTimeout] = "1h"
	}
	if f, _ := spec.Field("key"); f != nil && len(t.Key) > 0 && (!t.isFile() || t.isChangelogFile()) {
		with["key"] = strings.Join(t.Key, ";")
	} else if times := t.timeKey(fields); times != "" && spec.Has("time_key") && with[formatoptions.ExactTimeKeys.Name] != "false" {
		with["time_key"] = times
	}
	if f, _ := spec.Field("json_as_string"); f == nil {
		delete(with, "ignore_bad_values") // only for sources
	} else if with["format"] == "json" {
		with["json_as_string"] = "true"
	}
	isURI := strings.HasPrefix(with["path"], "file:/")
	if with["format"] == "csv" {
		if _, hasLiteral := with["null"]; !hasLiteral && with["empty_as_string"] == "" && spec.Has("empty_as_string") {
			with["empty_as_string"] = "true"
		}
		if comma := formatoptions.DecimalComma; with["decimal_separator"] == "," && spec.Has(comma) {
			with[comma] = cmp.Or(with[comma], "true")
		}
		if isURI && with["header"] == "" && spec.Has("roll_bytes") { // Flink writes no header
			with["header"] = "no"
		}
	}
	if f, _ := spec.Field("partition"); f != nil && len(t.folders) > 0 { // only for sinks
		with["partition"] = strings.Join(t.folders, ";")
		with["path"] = strings.TrimSuffix(with["path"], "/") + "/"
		return spec.Options(with)
	}
	for _, f := range fields {
		if of := t.metadata[f.Name].of; of != "" {
			with["metadata."+f.Name] = of
		}
	}
	if names := t.recorded(); spec.Has("fields") && with["format"] == "csv" && len(fields) < len(names)+len(t.metadata)+len(t.keyOnly()) {
		with["fields"] = strings.Join(names, ";") // the query reads only some of them
		if with["header"] == "" && spec.Has("field_types") {
			with["field_types"] = t.csvFieldTypes()
		}
	}
	return spec.Options(with)
}

// csvFieldTypes returns the field_types option. A column that CSV cannot decode counts as a string, because a query that
// does not read it is valid.
func (t *table) csvFieldTypes() string {
	var fields []query.Field
	for _, f := range t.read() {
		if k := f.Type.Kind; !k.Numeric() && !k.Instant() && k != sqltype.Boolean && k != sqltype.Date && k != sqltype.Time {
			f.Type = sqltype.String().Null()
		}
		if t.inValue(f.Name) {
			fields = append(fields, f)
		}
	}
	columns, _ := columnsOf(fields) // without types, only the columns that are read identify a header
	return columns
}

func (t *table) isFile() bool { return t.connector.Name == connectors.File }

func (t *table) isChangelogFile() bool { return t.isFile() && formats.TellsChanges(t.with["format"]) }

// inValue reports whether a physical column is in the value of a record.
func (t *table) inValue(column string) bool {
	return t.metadata[column].of == "" && !slices.Contains(t.keyOnly(), column)
}

// recorded returns the names of the columns in a record, in order.
func (t *table) recorded() (names []string) {
	for _, f := range t.read() {
		if t.inValue(f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// describe passes all columns of the records to the connector, for formats whose records do not name their fields.
func (t *table) describe() error {
	for name := range t.with {
		if name == "schema" || strings.HasSuffix(name, ".schema") && !strings.HasPrefix(name, "key.") {
			return nil
		}
	}
	var columns []sqltype.Field
	for _, f := range t.read() {
		if t.inValue(f.Name) {
			columns = append(columns, sqltype.Field{Name: f.Name, Type: f.Type})
		}
	}
	text, err := t.derivedSchema(t.with["format"], columns)
	if text != "" {
		t.with["schema"] = text
	}
	return err
}

// derivedSchema returns the schema that a format derives from columns. It is empty if the schema comes from a read-only registry.
func (t *table) derivedSchema(format string, columns []sqltype.Field) (string, error) {
	for name, value := range t.with {
		if sink := t.connector.Sink; sink != nil && sink.Spec.Called(name, "auto_register") && formats.IsFramed(format) {
			if registers, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(value))); err == nil && !registers {
				return "", nil
			}
		}
	}
	return formats.SchemaOf(format, columns)
}

// about asks the connector how the table behaves. The source and the sink each receive only their own options.
func (t *table) about() error {
	var refused error
	if src := t.connector.Source; src != nil {
		columns, err := physical(t.read())
		if err != nil {
			return err
		}
		options := t.given(src.Spec, t.read())
		if len(t.Key) == 0 {
			delete(options, "key") // without a PRIMARY KEY every record is a row
		}
		if sink := t.connector.Sink; sink != nil {
			leave(options, src.Spec, sink.Spec)
		}
		v, err := src.Spec.Read(raw(options))
		if err == nil {
			var traits connector.SourceTraits
			if traits, err = src.About(v, columns); err == nil {
				t.Bounded, t.Changes = traits.Bounded, traits.Mode != connector.Append
				t.replaces, t.needs, t.Asked = traits.Key, traits.Needs, t.connector.Lookup != nil
				for _, name := range t.folders { // otherwise, the source would skip their directories as hidden
					if strings.IndexAny(name, "_.") == 0 {
						t.needs = append(t.needs, name)
					}
				}
				t.findLookupKey(columns)
				return t.take(traits.Columns)
			}
		}
		refused = err
	}
	if t.connector.Sink != nil {
		if _, err := t.sinkTraits(); err == nil || refused == nil {
			return err
		}
	}
	return refused
}

// leave drops the options that are for the other direction.
func leave(options map[string]any, spec, other connector.Spec) {
	maps.DeleteFunc(options, func(name string, _ any) bool { return !spec.Has(name) && other.Has(name) })
}

// take gives a table without columns those of its connector.
func (t *table) take(columns *schema.Schema) error {
	if len(t.Columns) > 0 || columns == nil {
		return nil
	}
	for _, f := range columns.Fields {
		typ, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return fmt.Errorf("column %s: %w", f.Name, err)
		}
		t.Columns = append(t.Columns, query.Field{Name: f.Name, Type: typ})
	}
	return nil
}

// physical returns the schema with which columns are read or written, or nil if none were declared.
func physical(fields []query.Field) (*schema.Schema, error) {
	if len(fields) == 0 {
		return nil, nil
	}
	text, err := columnsOf(fields)
	if err != nil {
		return nil, err
	}
	return schema.Parse(text)
}

func raw(options map[string]any) json.RawMessage {
	b, err := json.Marshal(options)
	if err != nil {
		panic("sqlfile: cannot encode the options: " + err.Error())
	}
	return b
}

// place converts the options of a source or sink to the fields of a pipeline file.
func (t *table) place(spec connector.Spec, fields []query.Field) (kind, topic, path, format, key pipelinespec.Text, options json.RawMessage) {
	all := t.given(spec, fields)
	t.requestDefaults(spec, all)
	out := func(name string) pipelinespec.Text {
		s, _ := all[name].(string)
		delete(all, name)
		return text(s)
	}
	if f, _ := spec.Field("key"); f != nil {
		key = out("key")
	}
	switch t.connector.Name {
	case connectors.Topic:
		topic, format = out("topic"), out("format")
	case connectors.File:
		path, format = out("path"), out("format")
	default:
		kind = text(t.connector.Name)
	}
	for name := range all {
		if f, _ := spec.Field(name); f == nil {
			delete(all, name) // it is for the other direction
		}
	}
	if len(all) > 0 {
		options = raw(all)
	}
	return kind, topic, path, format, key, options
}

// sink configures a sink that writes the table.
func (t *table) sink(s *pipelinespec.Sink, at syntax.Node) *syntax.Error {
	if t.kept != "" {
		return refuse(at, "", "cannot insert into materialized view %s", t.Name)
	}
	if t.connector == nil {
		s.Topic, s.Format = text(t.options["topic"]), text(t.options["format"])
		return nil
	}
	if t.connector.Sink == nil {
		return refuse(at, "", "table %s is read-only: connector %s has no sink", t.Name, t.connector.Name)
	}
	for _, f := range t.written() {
		if of := t.metadata[f.Name].of; of != "" && of != "folder" && !t.connector.Sink.Spec.Has("metadata."+f.Name) {
			return refuse(at, "declare the column as METADATA … VIRTUAL, and omit it from the INSERT",
				"cannot insert into column %s of table %s: connector %s cannot write the metadata '%s'", f.Name, t.Name, t.connector.Name, of)
		}
	}
	if err := t.checkRecordKey(); err != nil {
		return refuse(at, "", "%v", err)
	}
	s.Connector, s.Topic, s.File, s.Format, s.Key, s.Options = t.place(t.connector.Sink.Spec, t.written())
	s.Replaces = len(t.Key) > 0
	traits, err := t.sinkTraits()
	if err != nil {
		return refuse(at, "", "table %s: %v", t.Name, err)
	}
	s.Guarantee = text(string(traits.Guarantees[0]))
	if s.Parallelism = t.sinkParallelism; traits.Single {
		s.Parallelism = 1
	}
	return nil
}

// sinkTraits validates the options for writing the table, and returns the capabilities of its sink.
func (t *table) sinkTraits() (connector.SinkTraits, error) {
	sink := t.connector.Sink
	columns, err := physical(t.written())
	if err != nil {
		return connector.SinkTraits{}, err
	}
	options := t.given(sink.Spec, t.written())
	if src := t.connector.Source; src != nil {
		leave(options, sink.Spec, src.Spec)
	}
	v, err := sink.Spec.Read(raw(options))
	if err != nil {
		return connector.SinkTraits{}, err
	}
	return sink.About(v, columns)
}

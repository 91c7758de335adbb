package sqlfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// renamed are options that Flink's tables have under other names than ours.
var renamed = map[string]string{
	"key.fields": "key", "value.format": "format", "csv.field-delimiter": "delimiter", "csv.null-literal": "null",
	"json.ignore-parse-errors": "ignore_bad_values", "csv.ignore-parse-errors": "ignore_bad_values",
}

// meant are options of Flink that say what Weir does anyway, with the values for which that is so.
var meant = map[string][]string{
	"json.timestamp-format.standard": {"ISO-8601", "SQL"}, "json.fail-on-missing-field": {"false"},
	"csv.allow-comments": {"false"}, "debezium-json.schema-include": {"true", "false"}, "debezium-json.ignore-parse-errors": {"true", "false"},
	"value.fields-include": {"ALL"},
	"avro.encoding":        {"binary"}, "avro.timestamp_mapping.legacy": {"true", "false"}, "avro-confluent.timestamp_mapping.legacy": {"true", "false"},
	"avro-confluent.basic-auth.credentials-source": {"USER_INFO"}, "avro-confluent.bearer-auth.credentials-source": {"STATIC_TOKEN"},
}

// starts are where a topic's reading begins, in Flink's words.
var starts = map[string]string{"earliest-offset": "earliest", "latest-offset": "latest"}

// connect finds out where a table's rows are, and refuses options that mean nothing.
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
	written := map[string]string{} // our name of an option -> as it was written
	for _, o := range d.Options {
		name := o.Key
		says := meant[name]
		if says == nil {
			says = meant[strings.TrimPrefix(name, "value.")]
		}
		switch {
		case name == "connector":
			continue
		case says != nil:
			if !slices.Contains(says, o.Value) {
				return refuse(o, "remove the option", "%s = %q is not supported", name, o.Value)
			}
			continue
		case name == "scan.startup.mode" && starts[o.Value] != "":
			t.with["start"] = starts[o.Value]
			continue
		case strings.HasPrefix(name, watermarkPrefix):
			if err := t.watermarks.set(o); err != nil {
				return err
			}
			continue
		case name == "sink.parallelism":
			r, ok := pipelinefile.ParseRange(o.Value)
			if t.sinkParallelism = r.Least; !ok || r.Least != r.Most {
				return refuse(o, "use a number from 1 to 256", "invalid value '%s' for %s", o.Value, name)
			}
			continue
		case name == "scan.bounded.mode":
			if o.Value != "latest-offset" && o.Value != "unbounded" {
				return refuse(o, "use latest-offset or unbounded", "unsupported bounded mode %q", o.Value)
			}
			t.with["bounded"] = fmt.Sprint(o.Value == "latest-offset")
			continue
		case renamed[name] != "":
			name = renamed[name]
		}
		t.with[name], written[name] = o.Value, o.Key
	}
	if err := t.describe(); err != nil {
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

// given are the options as the connector has them, for some of the table's columns. Its
// key is the PRIMARY KEY: rows replace each other by that alone.
func (t *table) given(spec connector.Spec, fields []query.Field) map[string]any {
	with := maps.Clone(t.with)
	if f, _ := spec.Field("key"); f != nil && len(t.Key) > 0 {
		with["key"] = strings.Join(t.Key, ";")
	}
	if f, _ := spec.Field("any_text"); f == nil {
		delete(with, "ignore_bad_values") // it is for reading
	} else if with["format"] == "json" {
		with["any_text"] = "true"
	}
	if f, _ := spec.Field("partition"); f != nil && len(t.folders) > 0 { // a sink's
		with["partition"] = strings.Join(t.folders, ";")
		with["path"] = strings.TrimSuffix(with["path"], "/") + "/"
		return spec.Options(with)
	}
	for _, f := range fields {
		if of := t.metadata[f.Name].of; of != "" {
			with["metadata."+f.Name] = of
		}
	}
	// Flink's files, which are named by URI, have no header. Plain paths get no names, so that their job graphs are stable.
	headerless := with["header"] == "no" || with["header"] == "" && strings.HasPrefix(with["path"], "file:/")
	if names := t.recorded(); spec.Has("fields") && with["format"] == "csv" && (t.connector.Name != connectors.File || headerless) && len(fields) < len(names)+len(t.metadata) {
		with["fields"] = strings.Join(names, ";") // the query reads some of them, and no header says which is which
	}
	return spec.Options(with)
}

// recorded are the names of the columns that records have, in their order.
func (t *table) recorded() (names []string) {
	for _, f := range t.read() {
		if t.metadata[f.Name].of == "" {
			names = append(names, f.Name)
		}
	}
	return names
}

// describe tells the connector of all columns that the records have, where nothing in them
// names those that a query reads.
func (t *table) describe() error {
	for name := range t.with {
		if name == "schema" || strings.HasSuffix(name, ".schema") {
			return nil
		}
	}
	var columns []sqltype.Field
	for _, f := range t.read() {
		if t.metadata[f.Name].of == "" {
			columns = append(columns, sqltype.Field{Name: f.Name, Type: f.Type})
		}
	}
	text, err := formats.SchemaOf(t.with["format"], columns)
	if text != "" {
		t.with["schema"] = text
	}
	return err
}

// about asks the connector how the table behaves. Its options may be for both directions, of
// which each is told its own.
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

// take gives a table without columns those that its connector has.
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

// physical is columns as they are read or written; nil: none were declared.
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
		panic("sqlfile: options are plain data: " + err.Error())
	}
	return b
}

// place puts a source's or sink's options where a pipeline file has them.
func (t *table) place(spec connector.Spec, fields []query.Field) (kind, topic, path, format, key pipelinefile.Text, options json.RawMessage) {
	all := t.given(spec, fields)
	out := func(name string) pipelinefile.Text {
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
			delete(all, name) // it is of the other direction
		}
	}
	if len(all) > 0 {
		options = raw(all)
	}
	return kind, topic, path, format, key, options
}

// asked says how the table is asked for rows of some columns.
func (t *table) asked(fields []query.Field, c *lookupjoin.Config) error {
	columns, err := columnsOf(fields)
	if err != nil {
		return err
	}
	spec := t.connector.Lookup.Spec
	options := t.given(spec, fields)
	for name := range options {
		if !spec.Has(name) {
			delete(options, name) // it is for writing
		}
	}
	delete(options, "key") // the join says by what
	v, err := spec.Read(raw(options))
	if err != nil {
		return err
	}
	c.Connector, c.Options, c.Columns = t.connector.Name, raw(options), columns
	c.CacheRows, c.CacheMs = v.Number(connector.CacheRows), v.Duration(connector.CacheFor).Milliseconds()
	return nil
}

// sink makes a sink write the table.
func (t *table) sink(s *pipelinefile.Sink, at syntax.Node) *syntax.Error {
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

// emptyTexts tells whether a text that is empty in the file is an empty text and no
// NULL, as Flink reads CSV unless a table names a text for NULL.
func (t *table) emptyTexts() bool {
	if t == nil || t.connector == nil {
		return false
	}
	_, hasLiteral := t.with["null"]
	return t.with["format"] == "csv" && !hasLiteral
}

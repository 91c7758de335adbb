package all

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

var topicConnector = connector.Connector{
	Name: Topic,
	Doc:  "Reads and writes topics in this cluster.",
	Source: &connector.SourceKind{
		Spec:  topicSource,
		About: aboutTopicSource,
		Open:  openTopicSource,
	},
	Sink: &connector.SinkKind{
		Spec:  topicSink,
		About: aboutTopicSink,
		Open:  openTopicSink,
	},
}

func aboutTopicSource(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
	own, _, err := metadataOf(topicSource, v, rows)
	if err != nil {
		return traits, err
	}
	if err := checkRead(topicSource, v, v.Text("format"), own); err != nil {
		return traits, err
	}
	err = readModeOf(topicSource, v, own, &traits)
	return traits, err
}

func aboutTopicSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	own, _, err := metadataOf(topicSink, v, rows)
	if err != nil {
		return connector.SinkTraits{}, err
	}
	if err := checkWritten(topicSink, v, v.Text("format"), own); err != nil {
		return connector.SinkTraits{}, err
	}
	takes, err := writtenModes(topicSink, v, own)
	return connector.SinkTraits{Takes: takes, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}, err
}

// columnsFormat writes typed columns.
const columnsFormat = "columns"

// formatNames are the formats of text as choices.
var formatNames = []connector.Choice{{Name: "json", Doc: "a JSON object"}, {Name: "csv", Doc: "comma-separated values"}, {Name: "raw", Doc: "unmodified bytes"}}

var yesNo = []connector.Choice{{Name: "yes"}, {Name: "no"}}

// formatFields are the options of formats that any connector passes on.
var formatFields = []connector.Field{
	{Name: "time_unit", Type: connector.Text, Doc: "The unit of numeric timestamps.", Choices: []connector.Choice{
		{Name: "s", Doc: "seconds"}, {Name: "ms", Doc: "milliseconds"}, {Name: "us", Doc: "microseconds"}, {Name: "ns", Doc: "nanoseconds"}}},
	{Name: "null", Type: connector.Text, Doc: "The string that represents NULL in CSV (empty by default), and in JSON for non-string columns."},
	{Name: "delimiter", Type: connector.Text, Doc: "The CSV field delimiter. By default it is detected from the header, falling back to a comma."},
}

// readFields are those of sources, which decode.
var readFields = append(slices.Clone(formatFields),
	connector.Field{Name: "encoding", Type: connector.Text, Doc: "The character encoding of text that is not UTF-8, such as windows-1252."},
	connector.Field{Name: "fields", Type: connector.Text, Doc: "The names of the CSV fields, separated by semicolons, for data without a header. The default is the columns in their declared order."},
	connector.Field{Name: "any_text", Type: connector.Flag, Doc: "Allows a string column to accept any JSON value, as its JSON text."},
	connector.Field{Name: "ignore_bad_values", Type: connector.Flag, Doc: "In JSON and CSV, reads an invalid value as NULL if its column is nullable. Otherwise the record becomes a dead letter."},
	connector.Field{Name: "on_truncate", Type: connector.Text, Doc: "How CDC formats handle a truncate event, which does not identify the deleted rows. The default is fail.",
		Choices: []connector.Choice{{Name: "fail", Doc: "the job fails"}, {Name: "skip", Doc: "the event is ignored, and the deleted rows remain in results"}}},
	connector.Field{Name: "decimal", Type: connector.Text, Doc: "The decimal separator of numbers in CSV. If set, numbers may also contain thousands separators.", Choices: []connector.Choice{{Name: "."}, {Name: ","}}},
	connector.Field{Name: "dates", Type: connector.Text, Doc: "The field order of CSV dates that end with the year, such as 31/12/2006.", Choices: []connector.Choice{{Name: "dmy", Doc: "day first"}, {Name: "mdy", Doc: "month first"}}},
)

// writeFields are those of sinks, which encode.
var writeFields = append(slices.Clone(formatFields),
	connector.Field{Name: "spreadsheet", Type: connector.Flag, Doc: "Writes CSV for spreadsheets: adds a byte-order mark, and prefixes strings that look like formulas with '."},
)

// headerOf writes the names of fields as the header that they would have.
func headerOf(v connector.Values) string {
	if !v.Has("fields") {
		return ""
	}
	delimiter, err := csv.CheckDelimiter(v.Text("delimiter"))
	if err != nil {
		return "" // whoever makes the decoder says it
	}
	var b strings.Builder
	for i, name := range strings.Split(v.Text("fields"), ";") {
		if i > 0 {
			b.WriteByte(delimiter)
		}
		b.WriteString(`"` + strings.ReplaceAll(name, `"`, `""`) + `"`)
	}
	return b.String()
}

func formatOptions(v connector.Values) format.Options {
	return format.Options{
		Header: headerOf(v), Schema: v.Text("schema"), Message: v.Text("message"), AnyText: v.Flag("any_text"), Lenient: v.Flag("ignore_bad_values"),
		TimeUnit: format.Unit(v.Text("time_unit")), Encoding: v.Text("encoding"), Null: v.Text("null"), NullGiven: v.Has("null"),
		Delimiter: v.Text("delimiter"), Decimal: v.Text("decimal"), Dates: v.Text("dates"), Spreadsheet: v.Flag("spreadsheet"),
		SkipTruncate: v.Text("on_truncate") == "skip",
	}
}

var topicSource = connector.Spec{
	Kind: "topic source",
	Doc:  "Reads a topic. Typed columns are matched by name; other records are decoded with the format.",
	Fields: append([]connector.Field{
		{Name: "topic", Type: connector.Text, Public: true, Doc: "The name of a topic in the pipeline's namespace.", Required: true},
		{Name: "format", Type: connector.Text, Doc: "The record format. The default is json, or raw if the columns are those of a raw byte stream.", Choices: slices.Concat(readFormats, bareFormats)},
		schemaField, messageField,
		{Name: "start", Type: connector.Text, Public: true, Doc: "Where to start reading if there is no checkpoint: earliest, latest, a sequence number, or a time (RFC 3339).", Default: "earliest"},
		{Name: "bounded", Type: connector.Flag, Doc: "Stops after reading the records that existed at startup."},
		{Name: "on_data_lost", Type: connector.Text, Doc: "What to do if unread records have been deleted.", Default: string(connector.FailOnLoss),
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "the job fails"}, {Name: string(connector.SkipLoss), Doc: "reading continues, and the pipeline status shows a warning"}}},
	}, slices.Concat(readKeyFields, readFields, []connector.Field{readMetadata})...),
}

var topicSink = connector.Spec{
	Kind: "topic sink",
	Doc:  "Writes to a topic, using the topic's layout.",
	Fields: append([]connector.Field{
		{Name: "topic", Type: connector.Text, Public: true, Doc: "The name of a topic in the pipeline's namespace.", Required: true},
		{Name: "format", Type: connector.Text, Doc: "The record format. The default is columns, or json if the topic's layout is records.", Choices: slices.Concat([]connector.Choice{{Name: columnsFormat, Doc: "typed frames"}}, writeFormats, bareFormats)},
		schemaField, messageField,
		{Name: "key", Type: connector.Text, Public: true, Doc: "The key columns, separated by semicolons. Without a key, records are distributed round-robin. An updating stream is " +
			"written as upserts, and a delete as a record without a value."},
		keyFormat,
		{Name: "codec", Type: connector.Text, Doc: "The compression codec for frames.", Default: frame.CodecNone.String(),
			Choices: []connector.Choice{{Name: frame.CodecNone.String(), Doc: "no compression"}, {Name: frame.CodecS2.String(), Doc: "quickly"}, {Name: frame.CodecZstd.String(), Doc: "smaller but slower"}}},
	}, append(slices.Clone(writeFields), writtenMetadata)...),
}

func openTopicSource(ctx context.Context, e connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	env := e.Ours.(Environment)
	topic, err := env.topic(ctx, v.Text("topic"))
	if err != nil {
		return nil, err
	}
	own, metadata, err := metadataOf(topicSource, v, rows)
	if err != nil {
		return nil, mistake{err}
	}
	cfg := jetstream.SourceConfig{Metadata: metadata, Topic: topic, Schema: rows, OnDataLost: connector.LostPolicy(v.Text("on_data_lost")), Log: env.Log}
	if v.Flag("bounded") {
		cfg.Bound = connector.UntilEnd
	}
	if cfg.Start, err = ParseStart(v.Text("start")); err != nil {
		return nil, mistake{err}
	}
	name := v.Text("format")
	plain := rows.Equal(schema.Raw())
	if name == "" && !plain {
		name = "json"
	}
	if name != "" && !(plain && name == "raw") {
		if cfg.NewDecoder, err = decoders(name, own, keyed(v, own)); err != nil {
			return nil, mistake{err}
		}
	}
	src, err := jetstream.NewSource(env.NATS, cfg) // it looks at nothing but cfg
	if err != nil {
		return nil, mistake{err}
	}
	return src, nil
}

// ParseStart reads where a source begins: earliest, latest, a sequence, or a time.
func ParseStart(text string) (jetstream.Start, error) {
	switch text {
	case "", string(jetstream.Earliest), "start":
		return jetstream.Start{Kind: jetstream.Earliest}, nil
	case string(jetstream.Latest), "end":
		return jetstream.Start{Kind: jetstream.Latest}, nil
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && n > 0 {
		return jetstream.Start{Kind: jetstream.AtSequence, Sequence: n}, nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return jetstream.Start{Kind: jetstream.AtTime, Time: at}, nil
	}
	return jetstream.Start{}, fmt.Errorf("invalid start %q: expected earliest, latest, a sequence number of at least 1, or a time such as 2026-01-02T15:04:05Z", text)
}

func openTopicSink(ctx context.Context, e connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	env := e.Ours.(Environment)
	topic, err := env.topic(ctx, v.Text("topic"))
	if err != nil {
		return nil, err
	}
	own, metadata, err := metadataOf(topicSink, v, rows)
	if err != nil {
		return nil, mistake{err}
	}
	cfg := jetstream.SinkConfig{Metadata: metadata, Topic: topic, Schema: rows, Guarantee: plan.Guarantee, Mode: plan.Mode, Way: plan.Key, Key: v.Text("key")}
	key, form := connector.KeyColumns(cfg.Key, rows), rowkey.Form(v.Text("key_format"))
	if len(key) > 1 || form == rowkey.JSON && len(key) > 0 {
		if _, err := rowkey.NewEncoder(rows, key, form); err != nil {
			return nil, mistake{err}
		}
		cfg.Key, cfg.NewKey = "", func() *rowkey.Encoder {
			e, err := rowkey.NewEncoder(rows, key, form)
			if err != nil {
				panic(err) // the same call succeeded above
			}
			return e
		}
	}
	if cfg.Codec, err = frame.ParseCodec(v.Text("codec")); err != nil {
		return nil, mistake{err}
	}
	name := v.Text("format")
	plain := rows.Equal(schema.Raw())
	if name == "" && (topic.Normalize().Layout == jetstream.Records || plan.Mode != connector.Append || metadata != nil) && !plain {
		name = "json"
	}
	switch {
	case plain && (name == "raw" || name == ""):
		cfg.Raw = true
	case name != "" && name != columnsFormat:
		if _, err := formats.NewEncoder(name, own, formatOptions(v)); err != nil {
			return nil, mistake{err}
		}
		cfg.NewEncoder = func() format.Encoder {
			e, err := formats.NewEncoder(name, own, formatOptions(v))
			if err != nil {
				panic(err) // the same call succeeded above
			}
			return e
		}
	}
	sink, err := jetstream.NewSink(env.NATS, cfg) // it looks at nothing but cfg
	if err != nil {
		return nil, mistake{err}
	}
	return sink, nil
}

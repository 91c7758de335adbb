package all

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/file"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

var fileConnector = connector.Connector{
	Name: File,
	Doc:  "Files of the server or of a bucket of S3, and standard input and output.",
	Also: []string{"filesystem"},
	Example: `
CREATE TABLE landed (city STRING, amount INT) WITH (
  'connector' = 'file', 'path' = 's3://landing/clicks/', 'format' = 'json', 'watch' = '10 s',
  'endpoint' = 'http://minio:9000', 'access_key' = 'weir', 'secret_key' = '${secret:minio}'
);
CREATE TABLE cities (city STRING, amount INT) PARTITIONED BY (city) WITH (
  'connector' = 'file', 'path' = 'out/', 'format' = 'parquet'
);
INSERT INTO cities SELECT city, amount FROM landed;`,
	Source: &connector.SourceKind{
		Spec: fileSource,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			v = withLocalPath(v, false)
			traits := connector.SourceTraits{Bounded: v.Duration("watch") == 0}
			name := formatOf(v)
			if err := checkTable(fileSource, v); err != nil {
				return traits, err
			}
			if err := checkPlace(fileSource, v); err != nil {
				return traits, err
			}
			rows, _, err := behind(fileSource, v, rows, file.Metadata.Check)
			if err != nil {
				return traits, err
			}
			if v.Text("schema") != "" || !formats.IsTable(name) { // without one, it is in the files
				if err := checkRead(fileSource, v, name, rows); err != nil {
					return traits, err
				}
			}
			return traits, readModeOf(fileSource, v, rows, &traits)
		},
		Open:    openFileSource,
		Lookout: &connector.LookoutKind{Place: filePlace, Open: openFileLookout},
	},
	Sink: &connector.SinkKind{Spec: fileSink, About: aboutFileSink, Open: openFileSink},
}

// aboutFileSink says that only a folder's files appear whole.
func aboutFileSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	name := formatOf(v) // from the extension, before the path becomes a directory
	v = withLocalPath(v, true).WithText("format", name)
	rows, partition, err := partitionOf(v, rows)
	if err != nil {
		return connector.SinkTraits{}, err
	}
	takes, err := writtenModes(fileSink, v, rows)
	traits := connector.SinkTraits{Takes: takes, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}
	if err == nil {
		err = checkTable(fileSink, v)
	}
	if err == nil {
		err = checkPlace(fileSink, v)
	}
	if err == nil {
		err = checkWritten(fileSink, v, formatOf(v), rows)
	}
	if !strings.HasSuffix(v.Text("path"), "/") {
		if err == nil && formats.IsTable(formatOf(v)) {
			err = fileSink.Fault("path", "a file of %s is written whole: name a folder, which ends in /", formatOf(v))
		}
		if err == nil && len(partition) > 0 {
			err = fileSink.Fault("partition", "only a folder has others in it: end the path in /")
		}
		if err == nil && (v.Has("compression") || v.Has("success_after")) {
			err = fileSink.Fault("path", "compression and success_after are for whole files: name a folder, which ends in /")
		}
		traits.Single, traits.Guarantees = true, traits.Guarantees[1:]
	}
	if v.Duration("success_after") > 0 {
		traits.Single = true
	}
	if err == nil && v.Has("compression") && formats.IsTable(formatOf(v)) {
		err = fileSink.Fault("compression", "files of %s are compressed anyway", formatOf(v))
	}
	return traits, err
}

// partitionOf finds the columns that name folders, and gives those that files have.
func partitionOf(v connector.Values, rows *schema.Schema) (own *schema.Schema, partition []file.Part, err error) {
	if rows == nil || v.Text("partition") == "" {
		return rows, nil, nil
	}
	for _, name := range connector.KeyColumns(v.Text("partition"), rows) {
		by, column, span := file.ParseSpan(name)
		if span && rows.Index(name) < 0 {
			name = column
		} else {
			by = ""
		}
		at := rows.Index(name)
		switch {
		case at < 0:
			return nil, nil, fileSink.Fault("partition", "there is no column %q: there are %s", name, strings.Join(rows.Names(), ", "))
		case by != "":
			if err := by.Check(&rows.Fields[at].Type); err != nil {
				return nil, nil, fileSink.Fault("partition", "%v", err)
			}
		case !rows.Fields[at].Type.Kind.Keyable():
			return nil, nil, fileSink.Fault("partition", "column %s is %s, which names no folder", name, rows.Fields[at].Type)
		}
		partition = append(partition, file.Part{Column: at, By: by})
	}
	var fields []schema.Field
	for i, f := range rows.Fields {
		if !slices.Contains(partition, file.Part{Column: i}) {
			fields = append(fields, f)
		}
	}
	if len(fields) == 0 {
		return nil, nil, fileSink.Fault("partition", "files need a column too")
	}
	own, err = schema.New(fields...)
	return own, partition, err
}

var fileSource = connector.Spec{
	Kind: "file source",
	Doc: "Reads JSON lines, CSV or plain lines, as they are or packed by gzip or zstd, Parquet, or containers of Avro. With watch it goes on with the new files of a folder: each is read once, by its name, " +
		"and one that cannot be read is a dead letter. Names that begin with a dot or an underscore are passed over; a file that is written slowly has such a name until it is whole.",
	Fields: slices.Concat([]connector.Field{
		{Name: "path", Type: connector.Text, Public: true, Doc: "A file, a folder, a pattern such as logs/*.jsonl, each also of a bucket (s3://BUCKET/logs/), or - for standard input.", Required: true},
		{Name: "format", Type: connector.Text, Doc: "How to decode what they hold; by the name's ending if left out, else json.", Choices: slices.Concat(readFormats, tableFormats)},
		schemaField,
		{Name: "header", Type: connector.Text, Doc: "Whether the first line of CSV names the fields.", Default: "yes", Choices: yesNo},
		{Name: "watch", Also: []string{"source.monitor-interval"}, Type: connector.Duration, Doc: "How often to look for new files in a folder, such as 10s; what is there is read and no more if left out."},
		{Name: "settle", Type: connector.Duration, Default: "2s", Doc: "With watch: a file on a disk that was changed more recently is still being written."},
		{Name: "in_order", Type: connector.Flag, Doc: "With watch: names of new files sort behind all earlier ones, as those do that begin with their time. Then Weir remembers one name, not 8 bytes for each file, and lists a large bucket from there on."},
		{Name: "splits", Type: connector.Number, Default: "1", Doc: "With watch: how many tasks can share the folder. With one, files are read in the order of their names."},
	}, bucketFields, readFields, []connector.Field{fileMetadata}),
}

var fileSink = connector.Spec{
	Kind: "file sink",
	Doc:  "Writes files that appear whole in a folder, or to one file or standard output as they come.",
	Fields: slices.Concat([]connector.Field{
		{Name: "path", Type: connector.Text, Public: true, Doc: "A folder, which ends in /, also of a bucket (s3://BUCKET/out/); or a file, or - for standard output, both with at_least_once.", Required: true},
		{Name: "format", Type: connector.Text, Doc: "How to write rows; by the name's ending if left out, else json.", Choices: slices.Concat(writeFormats, tableFormats)},
		schemaField,
		{Name: "header", Type: connector.Text, Doc: "Whether CSV begins with the names of the fields.", Default: "yes", Choices: yesNo},
		{Name: "partition", Type: connector.Text, Doc: "The column that names folders in the folder, COLUMN=value/, or several with ; between them, outermost first. Files do not have it. Of a time year(at), month(at), day(at) and hour(at) make folders too, such as at_day=2026-01-02/."},
		{Name: "roll_bytes", Type: connector.Size, Doc: "A file in a folder is closed at this size.", Default: "8MiB"},
		{Name: "roll_interval", Type: connector.Duration, Doc: "A file in a folder is closed at this age.", Default: "10s"},
		{Name: "compression", Type: connector.Text, Doc: "How lines in a folder are packed; not at all if left out.", Choices: []connector.Choice{{Name: string(file.Gzip)}, {Name: string(file.Zstd)}}},
		{Name: "success_after", Also: []string{"sink.partition-commit.delay"}, Type: connector.Duration,
			Doc: "A folder that has got no rows for so long is given an empty file _SUCCESS, and every one is at the end of the input. The sink then has one task. None is written if left out."},
	}, bucketFields, writeFields),
}

// checkTable refuses options that say nothing of files which have their columns themselves.
func checkTable(spec connector.Spec, v connector.Values) error {
	name := formatOf(v)
	if !formats.IsTable(name) {
		return nil
	}
	if err := formats.CheckTable(name, formatOptions(v)); err != nil {
		return spec.Fault("format", "%v", err)
	}
	return nil
}

// formatOf gives the format that was asked for, or that the name's ending says.
func formatOf(v connector.Values) string {
	if name := v.Text("format"); name != "" {
		return name
	}
	if name := formats.OfFile(v.Text("path")); name != "" {
		return name
	}
	return "json"
}

// sourceHeader returns how a source treats the first line of CSV. By default it also accepts Flink's files, which have no header.
func sourceHeader(v connector.Values) textfile.Header {
	if !slices.Contains(v.Given(), "header") {
		return textfile.HeaderUnlessData
	}
	return textfile.Header(v.Text("header"))
}

func openFileSource(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := fileSourceConfig(env, v, rows)
	if err != nil {
		return nil, mistake{err}
	}
	return file.NewSource(cfg)
}

func fileSourceConfig(env connector.Env, v connector.Values, rows *schema.Schema) (cfg file.SourceConfig, err error) {
	v = withLocalPath(v, false)
	name, options := formatOf(v), formatOptions(v)
	all := rows
	rows, metadata, err := behind(fileSource, v, rows, file.Metadata.Check)
	if err != nil {
		return cfg, err
	}
	place, path, err := bucketOf(env, v)
	if err != nil {
		return cfg, err
	}
	cfg = file.SourceConfig{
		Files: env.Files, Bucket: place, Shared: env.Alone || place != nil, Watch: v.Duration("watch"), Settle: v.Duration("settle"), Lanes: int(v.Number("splits")), InOrder: v.Flag("in_order"),
		Path: path, Schema: all, Records: rows, Metadata: metadata, Stdin: env.Stdin, Log: env.Log,
		Text:       textfile.Options{Format: name, Header: sourceHeader(v), Said: options, Encoding: options.Encoding},
		NewDecoder: func(o format.Options) (format.Decoder, error) { return formats.NewDecoder(name, rows, o) },
	}
	if formats.IsTable(name) {
		cfg.Rows = func(f *os.File, after format.Place) (format.Rows, error) {
			of, err := formats.OpenFile(f)
			if err != nil {
				return nil, err
			}
			t, err := formats.OpenTable(name, of)
			if err != nil {
				return nil, err
			}
			return t.Rows(rows, options, after)
		}
	} else if _, err := cfg.NewDecoder(options); err != nil {
		return cfg, err
	}
	return cfg, nil
}

func openFileSink(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	name, options := formatOf(v), formatOptions(v)
	v = withLocalPath(v, true)
	all := rows
	rows, partition, err := partitionOf(v, rows)
	if err != nil {
		return nil, mistake{err}
	}
	place, path, err := bucketOf(env, v)
	if err != nil {
		return nil, mistake{err}
	}
	cfg := file.SinkConfig{
		Files: env.Files, Bucket: place, Compression: file.Compression(v.Text("compression")), SuccessAfter: v.Duration("success_after"),
		Path: path, Schema: rows, Rows: all, Partition: partition, Guarantee: plan.Guarantee, Stdout: env.Stdout, Log: env.Log, Suffix: "." + name, Quoted: name == "csv",
		RollBytes: int(v.Number("roll_bytes")), RollAfter: v.Duration("roll_interval"),
		NewEncoder: func() (format.Encoder, error) { return formats.NewEncoder(name, rows, options) },
	}
	if name == "json" || formats.TellsChanges(name) {
		cfg.Suffix = ".jsonl"
		cfg.Whole = func(line []byte) bool { return json.Check(line) == nil }
	}
	if formats.IsTable(name) {
		cfg.NewTable = func(w io.Writer) (format.TableWriter, error) { return formats.NewTableWriter(name, w, rows, options) }
		return file.NewSink(cfg)
	}
	e, err := cfg.NewEncoder()
	if err != nil {
		return nil, mistake{fmt.Errorf("file sink %s: %w", cfg.Path, err)}
	}
	if c, ok := e.(*csv.Encoder); ok && v.Text("header") == "yes" {
		cfg.Header = string(c.AppendHeader(nil))
	}
	return file.NewSink(cfg)
}

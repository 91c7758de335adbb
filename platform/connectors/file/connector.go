package file

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/bucketoptions"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// Name is the name of the connector in job graphs.
const Name = "file"

// Connector reads and writes files.
var Connector = connector.Connector{
	Name: Name,
	Doc:  "Reads and writes files on the server, in S3 or in HDFS, and standard input and output.",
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
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayLog, CheckReplay: checkReplay, Overlaps: overlaps, Projects: true},
		Spec:         sourceSpec,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			v = withLocalPath(v, false)
			traits := connector.SourceTraits{Bounded: v.Duration("watch") == 0}
			name := FormatOf(v)
			if err := checkTable(sourceSpec, v); err != nil {
				return traits, err
			}
			if err := checkPlace(sourceSpec, v); err != nil {
				return traits, err
			}
			rows, _, err := formatoptions.SplitMetadata(sourceSpec, v, rows, Metadata.Check)
			if err != nil {
				return traits, err
			}
			if v.Text("schema") != "" || !formats.IsTable(name) { // without a schema option, the files contain the schema
				if err := formatoptions.CheckRead(sourceSpec, v, name, rows); err != nil {
					return traits, err
				}
			}
			switch keyed := v.Text("key") != ""; {
			case keyed && !formats.TellsChanges(name):
				return traits, sourceSpec.Fault("key", "this option requires a changelog format, such as debezium-json")
			case keyed && v.Number("splits") > 1:
				return traits, sourceSpec.Fault("splits", "the changes of a table with a key must be read by a single task; remove this option")
			}
			return traits, formatoptions.SetReadMode(sourceSpec, v, rows, &traits)
		},
		Open:     openSource,
		Describe: inferColumns,
		Poller:   &connector.PollerKind{Place: pollerPlace, Open: openPoller},
	},
	Sink: &connector.SinkKind{Spec: sinkSpec, About: aboutSink, Open: openSink},
}

// aboutSink returns the sink's traits.
func aboutSink(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	name := FormatOf(v) // from the extension, before the path becomes a directory
	v = withLocalPath(v, true).WithText("format", name)
	rows, partition, err := partitionOf(v, rows)
	if err != nil {
		return connector.SinkTraits{}, err
	}
	takes, err := formatoptions.WriteModes(sinkSpec, v, rows)
	traits := connector.SinkTraits{Takes: takes, Guarantees: []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}}
	if err == nil {
		err = checkTable(sinkSpec, v)
	}
	if err == nil {
		err = checkPlace(sinkSpec, v)
	}
	if err == nil {
		err = formatoptions.CheckWrite(sinkSpec, v, FormatOf(v), rows)
	}
	if !strings.HasSuffix(v.Text("path"), "/") {
		if err == nil && formats.IsTable(FormatOf(v)) {
			err = sinkSpec.Fault("path", "format %s requires a directory; end the path with /", FormatOf(v))
		}
		if err == nil && len(partition) > 0 {
			err = sinkSpec.Fault("partition", "partitioning requires a directory; end the path with /")
		}
		if err == nil && (v.Has("compression") || v.Has("success_file_delay")) {
			err = sinkSpec.Fault("path", "compression and success_file_delay require a directory; end the path with /")
		}
		traits.Single = true
	}
	if isStream(v.Text("path")) || v.Text(database.DeliveryField.Name) == database.AtLeastOnce {
		traits.Guarantees = traits.Guarantees[1:]
	}
	if v.Duration("success_file_delay") > 0 {
		traits.Single = true
	}
	if err == nil && v.Has("compression") && formats.IsTable(FormatOf(v)) {
		err = sinkSpec.Fault("compression", "%s files are already compressed", FormatOf(v))
	}
	return traits, err
}

// partitionOf finds the partition columns, and returns the columns that are stored in the files.
func partitionOf(v connector.Values, rows *schema.Schema) (own *schema.Schema, partition []Part, err error) {
	if rows == nil || v.Text("partition") == "" {
		return rows, nil, nil
	}
	for _, name := range partitionNames(v.Text("partition"), rows) {
		by, column, span := ParseSpan(name)
		if span && rows.Index(name) < 0 {
			name = column
		} else {
			by = ""
		}
		at := rows.Index(name)
		switch {
		case at < 0:
			return nil, nil, sinkSpec.Fault("partition", "column %q not found; the columns are %s", name, strings.Join(rows.Names(), ", "))
		case by != "":
			if err := by.Check(&rows.Fields[at].Type); err != nil {
				return nil, nil, sinkSpec.Fault("partition", "%v", err)
			}
		case !rows.Fields[at].Type.Kind.Keyable():
			return nil, nil, sinkSpec.Fault("partition", "column %s has type %s, which cannot be used for partitioning", name, rows.Fields[at].Type)
		}
		partition = append(partition, Part{Column: at, By: by})
	}
	var fields []schema.Field
	for i, f := range rows.Fields {
		if !slices.Contains(partition, Part{Column: i}) {
			fields = append(fields, f)
		}
	}
	if len(fields) == 0 {
		return nil, nil, sinkSpec.Fault("partition", "cannot use all columns as partition columns")
	}
	own, err = schema.New(fields...)
	return own, partition, err
}

// partitionNames splits the partition option at the semicolons that are not part of a column name.
func partitionNames(option string, rows *schema.Schema) (names []string) {
	for rest := option + ";"; rest != ""; {
		name, _, _ := strings.Cut(rest, ";")
		for _, f := range rows.Fields {
			if len(f.Name) > len(name) && strings.HasPrefix(rest, f.Name+";") {
				name = f.Name
			}
		}
		names, rest = append(names, name), rest[len(name)+1:]
	}
	return names
}

var sourceSpec = connector.Spec{
	Kind:      "file source",
	Normalize: normalizeSource,
	Doc: "Reads JSON Lines, CSV or plain text (optionally compressed with gzip or zstd), Parquet, or Avro container files. If the watch option is set, the source keeps " +
		"reading new files in a directory. It reads each file once, and later only its appended lines, even if the file is renamed, compressed or rotated. An unreadable file becomes a dead letter. " +
		"Files whose names start with a dot or an underscore are skipped.",
	Fields: slices.Concat([]connector.Field{
		{Name: "path", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "A file, a directory or a pattern such as logs/*.jsonl, which can be local (optionally as a file:// URI), in a bucket " +
			"(s3://BUCKET/logs/) or in HDFS (hdfs://NAMENODE/logs/). Use - for standard input.", Required: true},
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The file format. By default, it is inferred from the file extension. If that is not possible, json is used.", Choices: slices.Concat(formatoptions.ReadFormats, formatoptions.TableFormats)},
		formatoptions.SchemaField,
		{Name: "field_types", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The names and types of all CSV fields, which are used to detect a header. " +
			"In SQL, this option is set automatically if a query reads only some of the columns."},
		{Name: "header", Type: connector.Text, Role: connector.RoleEncoding, Doc: "Whether the first line of a CSV file is a header. If this option is omitted, the header is detected, " +
			"and the default applies to a first line that is not a valid row. A valid row is read " +
			"as data. However, the line is treated as a header if it contains most of the column names. If the line contains only a few of the column names and all of its values are strings, you must set this option.", Default: "yes", Choices: yesNo},
		{Name: "key", Type: connector.Text, Role: connector.RoleKey, Public: true, Doc: "The key columns of a changelog format, separated by semicolons. If set, the files are read in name order, " +
			"and each change replaces or deletes the row with its key. In SQL, declare a PRIMARY KEY instead."},
		{Name: "time_key", Type: connector.Text, Role: connector.RoleTuning, Doc: "For files without changes, the time columns of the primary key, separated by semicolons. " +
			"They are checked as with exact_time_keys. In SQL, this option is set automatically unless exact_time_keys is false."},
		{Name: "watch", Also: []string{"source.monitor-interval"}, Type: connector.Duration, Role: connector.RoleProgress, Doc: "The interval, such as 10s, at which the source checks a directory for new files. If omitted, the source reads the existing files and finishes."},
		{Name: "min_file_age", Type: connector.Duration, Role: connector.RoleTuning, Default: "2s", Doc: "If watch is set, a local or HDFS file is read only after it has been unmodified for this long. " +
			"In a bucket, a copy of another file waits this long for the deletion that completes a move."},
		{Name: "ordered_names", Type: connector.Flag, Role: connector.RoleProgress, Doc: "Set this option for a watched directory if the names of new files always sort after the existing names, for " +
			"example because they start with a timestamp. The source then forgets deleted files, and looks for new files in a bucket starting from the last name. " +
			"If on_data_lost is skip, it tracks only the last 10,000 files."},
		{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss),
			Doc:     "The action to take when a watched file is rewritten after it was read, may have been read under another name, or arrives too late for ordered_names or a key.",
			Choices: []connector.Choice{{Name: string(connector.FailOnLoss), Doc: "fail the job"}, {Name: string(connector.SkipLoss), Doc: "continue and show a warning in the pipeline status"}}},
		{Name: "splits", Type: connector.Number, Role: connector.RoleTuning, Default: "1", Doc: "The number of files of a watched directory that are read and decoded concurrently, by one task. If set to 1, files are read in name order."},
	}, bucketoptions.Fields, hdfsFields, formatoptions.ReadFields, []connector.Field{readExactStrings, formatoptions.ExactNumbersField, formatoptions.ExactTimeKeys, metadataField}),
}

var sinkSpec = connector.Spec{
	Kind: "file sink",
	Doc: "Writes files to a directory, where each file appears atomically, or appends to a single file or standard output. The sink records " +
		"its last checkpoint, and fails with data_lost if the directory is rolled back. It uses an extended attribute of a local or HDFS directory, " +
		"the subdirectory `.weir_marks/` if a local directory rejects attributes, and an object under `_weir_marks/` in a bucket.",
	Fields: slices.Concat([]connector.Field{
		{Name: "path", Type: connector.Text, Role: connector.RoleLocation, Public: true, Doc: "The output directory: a path that ends with /, a file:// URI, a bucket prefix " +
			"(s3://BUCKET/out/) or an HDFS directory (hdfs://NAMENODE/out/). You can also specify a single local file, or a hyphen (-) for standard output. " +
			"Standard output is at-least-once, which a pipeline file must declare with guarantee: at_least_once.", Required: true},
		database.DeliveryField,
		{Name: "require_marks", Type: connector.Flag, Role: connector.RoleTuning, Safeguard: true, Automatic: writesRemotely,
			Doc: "Fails the job if a bucket or HDFS rejects the sink's marks, instead of logging that a rollback would not be detected."},
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The file format. By default, it is inferred from the file extension. If that is not possible, json is used.", Choices: slices.Concat(formatoptions.WriteFormats, formatoptions.TableFormats)},
		formatoptions.SchemaField,
		{Name: "header", Type: connector.Text, Role: connector.RoleEncoding, Doc: "Whether CSV files start with a header line.", Default: "yes", Choices: yesNo},
		{Name: "partition", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The partition columns, separated by semicolons, outermost first. The values of partition columns are " +
			"stored in directory names (COLUMN=value/) instead of in the files. For a time column, use year(COLUMN), month(COLUMN), day(COLUMN) or hour(COLUMN). For example, day(ts) creates directories such as ts_day=2026-01-02/."},
		{Name: "roll_bytes", Type: connector.Size, Role: connector.RoleTuning, Doc: "The file size at which the sink rolls over to a new file. This option applies only if the path is a directory.", Default: "8MiB"},
		{Name: "roll_interval", Type: connector.Duration, Role: connector.RoleTuning, Doc: "How long a file stays open before the sink rolls over to a new file. This option applies only if the path is a directory.", Default: "10s"},
		{Name: "compression", Type: connector.Text, Role: connector.RoleTuning, Doc: "The compression codec for text files that are written to a directory. By default, files are not compressed.", Choices: []connector.Choice{{Name: string(Gzip)}, {Name: string(Zstd)}}},
		{Name: "success_file_delay", Also: []string{"sink.partition-commit.delay"}, Type: connector.Duration, Role: connector.RoleTuning,
			Doc: "How long the sink waits after the last row for a directory before it writes an empty _SUCCESS file to that directory. When the input ends, the sink writes this file to every directory. If this option is set, the sink runs as a single task. By default, no _SUCCESS files are written."},
	}, bucketoptions.Fields, hdfsFields, formatoptions.WriteFields, []connector.Field{writeExactStrings}),
}

func writesRemotely(s connector.Settings) bool {
	_, _, remote := bucketoptions.Split(s.Text("path"))
	return remote || inHDFS(s.Text("path"))
}

// checkTable rejects the options that do not apply to formats with an embedded schema.
func checkTable(spec connector.Spec, v connector.Values) error {
	name := FormatOf(v)
	if !formats.IsTable(name) {
		return nil
	}
	if err := formats.CheckTable(name, formatoptions.Of(v)); err != nil {
		return spec.Fault("format", "%v", err)
	}
	return nil
}

// FormatOf returns the requested format, or else the format that the file extension implies.
func FormatOf(v connector.Values) string {
	if name := v.Text("format"); name != "" {
		return name
	}
	if name := formats.OfFile(v.Text("path")); name != "" {
		return name
	}
	return "json"
}

// SourceHeader returns how a source treats the first line of CSV. By default it also accepts Flink's files, which have no header.
func SourceHeader(v connector.Values) textfile.Header {
	if !slices.Contains(v.Given(), "header") {
		return textfile.HeaderUnlessData
	}
	return textfile.Header(v.Text("header"))
}

func openSource(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := ReadSourceConfig(ctx, env, v, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	s, err := NewSource(cfg)
	if err == nil && cfg.Watch > 0 && cfg.Lanes > 1 {
		return sharedDirectory{s}, nil
	}
	return s, err
}

// ReadSourceConfig returns the configuration of a source with the given options.
func ReadSourceConfig(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (cfg SourceConfig, err error) {
	v = withLocalPath(v, false)
	name, options := FormatOf(v), formatoptions.WithKey(v, rows)
	options.Warn = connector.WarningListener(ctx)
	options.ExactTimes = slices.Concat(options.ExactTimes, connector.KeyColumns(v.Text("time_key"), rows))
	all := rows
	rows, metadata, err := formatoptions.SplitMetadata(sourceSpec, v, rows, Metadata.Check)
	if err != nil {
		return cfg, err
	}
	place, path, err := bucketOf(env, v)
	if err != nil {
		return cfg, err
	}
	cfg = SourceConfig{
		Files: env.Files, Bucket: place, Shared: env.Alone || place != nil, Watch: v.Duration("watch"), Settle: v.Duration("min_file_age"), Lanes: int(v.Number("splits")), InOrder: v.Flag("ordered_names"),
		Path: path, Keyed: len(options.Key) > 0, Schema: all, Records: rows, Metadata: metadata, Partitions: partitionColumns(v), ExactStrings: v.Flag(formatoptions.ExactStrings), Stdin: env.Stdin, Log: env.Log, Memory: env.Memory,
		SkipLoss:   v.Text("on_data_lost") == string(connector.SkipLoss),
		Text:       textfile.Options{Format: name, Header: SourceHeader(v), Said: options, Encoding: options.Encoding},
		NewDecoder: func(o format.Options) (format.Decoder, error) { return formats.NewDecoder(name, rows, o) },
	}
	if formats.IsTable(name) {
		cfg.Rows = tableOpener(name, rows, options)
	} else if _, err := cfg.NewDecoder(options); err != nil {
		return cfg, err
	}
	return cfg, nil
}

func openSink(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	name, options := FormatOf(v), formatoptions.Of(v)
	v = withLocalPath(v, true)
	all := rows
	rows, partition, err := partitionOf(v, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	place, path, err := bucketOf(env, v)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg := SinkConfig{
		Files: env.Files, Bucket: place, Compression: Compression(v.Text("compression")), SuccessAfter: v.Duration("success_file_delay"),
		Path: path, Schema: rows, Rows: all, Partition: partition, Guarantee: plan.Guarantee, Stdout: env.Stdout, Log: env.Log, Suffix: "." + name, Quoted: name == "csv",
		RollBytes: int(v.Number("roll_bytes")), RollAfter: v.Duration("roll_interval"), ExactStrings: v.Flag(formatoptions.ExactStrings), RequireMarks: v.Flag("require_marks"),
		NewEncoder: func() (format.Encoder, error) { return formats.NewEncoder(name, rows, options) },
	}
	if name == "json" || formats.TellsChanges(name) {
		cfg.Suffix = ".jsonl"
		cfg.Whole = func(line []byte) bool { return json.Check(line) == nil }
	}
	if formats.IsTable(name) {
		cfg.NewTable = func(w io.Writer) (format.TableWriter, error) { return formats.NewTableWriter(name, w, rows, options) }
		if options.Schema == "" { // every row fits a derived schema
			cfg.NewEncoder = nil
		}
		return NewSink(cfg)
	}
	e, err := cfg.NewEncoder()
	if err != nil {
		return nil, connector.InvalidConfig(fmt.Errorf("file sink %s: %w", cfg.Path, err))
	}
	if c, ok := e.(*csv.Encoder); ok && v.Text("header") == "yes" {
		cfg.Header = string(c.AppendHeader(nil))
	}
	return NewSink(cfg)
}

var metadataField = connector.Field{Name: formatoptions.MetadataPrefix + connector.AnyName, Type: connector.Text, Role: connector.RoleEncoding, Doc: "The file metadata to read into the column. Metadata columns must come after all other columns.",
	Choices: []connector.Choice{{Name: string(MetaPath)}, {Name: string(MetaName)}, {Name: string(MetaSize)}, {Name: string(MetaTime)}, {Name: string(MetaFolder), Doc: "the value from a partition directory named COLUMN=value/"}}}

var yesNo = []connector.Choice{{Name: "yes"}, {Name: "no"}}

package hybrid

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// The option prefixes of the two underlying sources.
const (
	filesPrefix = "files."
	livePrefix  = "live."
)

// Name is the name of the connector.
const Name = "history"

const example = `
CREATE TABLE clicks (city STRING, at TIMESTAMP(3)) WITH (
  'connector' = 'history', 'time' = 'at', 'until' = '2026-01-02T00:00:00Z',
  'files.path' = 'archive/', 'files.format' = 'parquet', 'live.topic' = 'clicks', 'live.format' = 'json'
);
CREATE TABLE counts (city STRING, n BIGINT, PRIMARY KEY (city) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'counts', 'format' = 'json');
INSERT INTO counts SELECT city, COUNT(*) FROM clicks GROUP BY city;`

// Connector returns the hybrid connector. Its live source is one of candidates.
func Connector(candidates []connector.Connector) connector.Connector {
	spec := sourceSpec
	spec.Normalize = func(s connector.Settings, columns *schema.Schema) { normalize(candidates, s, columns) }
	return connector.Connector{
		Name:    Name,
		Doc:     "Hybrid source: reads historical files, then switches to a live topic.",
		Example: example,
		Source: &connector.SourceKind{
			Spec: spec,
			About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
				o, err := parseOptions(candidates, v, rows)
				if err == nil {
					err = errors.Join(rejectPlainSecrets(filesPrefix, file.Connector.Source.Spec, v), rejectPlainSecrets(livePrefix, o.liveKind.Spec, v))
				}
				return connector.SourceTraits{Needs: []string{v.Text("time")}}, err
			},
			Open: func(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
				o, err := parseOptions(candidates, v, rows)
				if err != nil {
					return nil, connector.InvalidConfig(err)
				}
				return o.open(ctx, env, rows)
			},
		},
	}
}

var sourceSpec = connector.Spec{
	Kind: "history source",
	Doc: "Reads files to the end, then switches to a Weir or Kafka topic. Rows whose time is before the switchover time (the until option) are taken from the files, and all others from the " +
		"topic. No rows are duplicated. No rows are missed as long as the files contain all rows before the switchover time and the topic retains " +
		"all rows from that time on. The topic is read only after all files have been read and checkpointed. Until then, event time is determined by the files.",
	Fields: append([]connector.Field{
		{Name: "until", Type: connector.Text, Role: connector.RoleSelection, Public: true, Required: true, Doc: "The switchover time, such as 2026-01-02T00:00:00Z."},
		{Name: "time", Type: connector.Text, Role: connector.RoleSelection, Public: true, Required: true, Doc: "The time column, which must exist in both the files and the topic. Rows " +
			"with a NULL time are read from both sources."},
		{Name: filesPrefix + connector.AnyName, Type: connector.Value, Role: connector.RoleSelection, Doc: "Options of the file connector, such as files.path, files.format and files.endpoint."},
		{Name: "live.connector", Type: connector.Text, Role: connector.RoleLocation, Public: true, Default: topic.Name, Doc: "The connector for live data, such as kafka."},
		{Name: livePrefix + connector.AnyName, Type: connector.Value, Role: connector.RoleSelection, Doc: "Options of the live connector, such as live.topic and live.format."},
	}, safeguards...),
}

// safeguards apply to both sources. The planner enables only the flags that a connector declares itself.
var safeguards = slices.DeleteFunc(slices.Clone(file.Connector.Source.Spec.Fields), func(f connector.Field) bool {
	return !f.Safeguard || f.Name == formatoptions.ExactTimeKeys.Name // the source has no key
})

// sourceOptions holds the parsed options of both sources.
type sourceOptions struct {
	until       int64 // microseconds
	column      int
	liveKind    *connector.SourceKind
	files, live connector.Values
}

func parseOptions(candidates []connector.Connector, v connector.Values, rows *schema.Schema) (o sourceOptions, err error) {
	at, err := time.Parse(time.RFC3339Nano, v.Text("until"))
	if err != nil {
		return o, sourceSpec.Fault("until", "invalid time %q: expected a value such as 2026-01-02T00:00:00Z", v.Text("until"))
	}
	o.until = at.UnixMicro()
	if rows == nil {
		return o, sourceSpec.Fault("time", "the table's columns must be declared")
	}
	if o.column = rows.Index(v.Text("time")); o.column < 0 {
		return o, sourceSpec.Fault("time", "column %q not found; the columns are %s", v.Text("time"), strings.Join(rows.Names(), ", "))
	}
	if kind := rows.Fields[o.column].Type.Kind; kind != schema.Timestamp && kind != schema.DateTime {
		return o, sourceSpec.Fault("time", "column %s has type %s, expected a timestamp", v.Text("time"), rows.Fields[o.column].Type)
	}
	if o.liveKind = findLive(candidates, v.Text("live.connector")); o.liveKind == nil {
		return o, sourceSpec.Fault("live.connector", "connector %q cannot be used for the live data of a hybrid source; use topic or kafka", v.Text("live.connector"))
	}
	if o.files, err = prefixedOptions(filesPrefix, file.Connector.Source.Spec, v); err != nil {
		return o, err
	}
	if _, err := file.Connector.Source.About(o.files, rows); err != nil {
		return o, withPrefix(filesPrefix, err)
	}
	if o.live, err = prefixedOptions(livePrefix, o.liveKind.Spec, v); err != nil {
		return o, err
	}
	traits, err := o.liveKind.About(o.live, rows)
	if err == nil && traits.Mode != connector.Append {
		err = sourceSpec.Fault("live.connector", "the live data of a hybrid source must be append-only")
	}
	return o, withPrefix(livePrefix, err)
}

// prefixedOptions parses the options of one source. As in SQL, all values are strings.
func prefixedOptions(prefix string, spec connector.Spec, v connector.Values) (connector.Values, error) {
	with := map[string]string{}
	for _, f := range safeguards {
		if v.Flag(f.Name) {
			with[f.Name] = "true"
		}
	}
	for _, name := range v.Given() {
		option, ok := strings.CutPrefix(name, prefix)
		if ok && name != "live.connector" {
			with[option] = v.Text(name)
		}
	}
	options, err := json.Marshal(spec.Options(with))
	if err != nil {
		return connector.Values{}, err
	}
	out, err := spec.Read(options)
	return out, withPrefix(prefix, err)
}

// rejectPlainSecrets rejects secrets in plain text, because the general check does not see prefixed options.
func rejectPlainSecrets(prefix string, spec connector.Spec, v connector.Values) error {
	for _, name := range v.Given() {
		option, ok := strings.CutPrefix(name, prefix)
		if f, _ := spec.Field(option); ok && f != nil && f.IsSecret(v.Text(name)) && !strings.Contains(v.Text(name), connector.SecretPrefix) {
			return sourceSpec.Fault(name, "this option contains a secret, so it must not be specified in plain text; run weir secret set NAME and use ${secret:NAME}")
		}
	}
	return nil
}

// withPrefix reports an error in an underlying source's option under its prefixed name.
func withPrefix(prefix string, err error) error {
	var field *connector.FieldError
	if errors.As(err, &field) && field.Kind != sourceSpec.Kind {
		return sourceSpec.Fault(prefix+field.Field, "%s", field.Reason)
	}
	return err
}

func (o sourceOptions) open(ctx context.Context, env connector.Env, rows *schema.Schema) (connector.Source, error) {
	cfg, err := file.ReadSourceConfig(ctx, env, o.files, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg.Watch, cfg.Once = time.Second, true
	before, err := file.NewSource(cfg)
	if err != nil {
		return nil, err
	}
	after, err := o.liveKind.Open(ctx, env, o.live, rows)
	if err != nil {
		return nil, fmt.Errorf("cannot open the source for live data: %w", err)
	}
	return New(Config{
		Past: before, Live: after, PastOnOneTask: cfg.Lanes > 1, Column: o.column, Until: o.until, NATS: env.Ours.(topic.Cluster).NATS, Log: env.Log,
	}), nil
}

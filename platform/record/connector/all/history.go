package all

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/file"
	"github.com/weirstream/weir/platform/record/connector/hybrid"
	"github.com/weirstream/weir/platform/record/connector/topic"
)

// The option prefixes of the two underlying sources.
const (
	filesPrefix = "files."
	livePrefix  = "live."
)

var historyConnector = connector.Connector{
	Name: historyName,
	Doc:  "Hybrid source: reads historical files, then switches to a live topic.",
	Example: `
CREATE TABLE clicks (city STRING, at TIMESTAMP(3)) WITH (
  'connector' = 'history', 'time' = 'at', 'until' = '2026-01-02T00:00:00Z',
  'files.path' = 'archive/', 'files.format' = 'parquet', 'live.topic' = 'clicks', 'live.format' = 'json'
);
CREATE TABLE counts (city STRING, n BIGINT, PRIMARY KEY (city) NOT ENFORCED)
WITH ('connector' = 'topic', 'topic' = 'counts', 'format' = 'json');
INSERT INTO counts SELECT city, COUNT(*) FROM clicks GROUP BY city;`,
	Source: &connector.SourceKind{
		Spec: historySource,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			h, err := historyOf(v, rows)
			if err == nil {
				err = errors.Join(hiddenAll(filesPrefix, file.Connector.Source.Spec, v), hiddenAll(livePrefix, h.live.Spec, v))
			}
			return connector.SourceTraits{Needs: []string{v.Text("time")}}, err
		},
		Open: openHistory,
	},
}

var historySource = connector.Spec{
	Kind: "history source",
	Doc: "Reads files to the end, then switches to a Weir or Kafka topic. Rows with a time before until are taken from the files, " +
		"and all others from the topic. No row is duplicated, and none is missed as long as the files cover everything before " +
		"until and the topic retains everything since. The topic is read only after all files have been read and checkpointed; " +
		"until then, the files determine event time.",
	Fields: []connector.Field{
		{Name: "until", Type: connector.Text, Public: true, Required: true, Doc: "The switchover time, such as 2026-01-02T00:00:00Z."},
		{Name: "time", Type: connector.Text, Public: true, Required: true, Doc: "The time column, which both the files and the topic must have. Rows with a NULL time are taken from both."},
		{Name: filesPrefix + connector.AnyName, Type: connector.Value, Doc: "Options of the file connector, such as files.path, files.format and files.endpoint."},
		{Name: "live.connector", Type: connector.Text, Public: true, Default: Topic, Doc: "The connector for live data, such as kafka."},
		{Name: livePrefix + connector.AnyName, Type: connector.Value, Doc: "Options of the live connector, such as live.topic and live.format."},
	},
}

// halves are the two sources, with their options.
type halves struct {
	until       int64 // microseconds
	column      int
	live        *connector.SourceKind
	files, then connector.Values
}

func historyOf(v connector.Values, rows *schema.Schema) (h halves, err error) {
	at, err := time.Parse(time.RFC3339Nano, v.Text("until"))
	if err != nil {
		return h, historySource.Fault("until", "invalid time %q: expected a value such as 2026-01-02T00:00:00Z", v.Text("until"))
	}
	h.until = at.UnixMicro()
	if rows == nil {
		return h, historySource.Fault("time", "the columns must be declared")
	}
	if h.column = rows.Index(v.Text("time")); h.column < 0 {
		return h, historySource.Fault("time", "column %q not found; the columns are %s", v.Text("time"), strings.Join(rows.Names(), ", "))
	}
	if kind := rows.Fields[h.column].Type.Kind; kind != schema.Timestamp && kind != schema.DateTime {
		return h, historySource.Fault("time", "column %s has type %s, expected a timestamp", v.Text("time"), rows.Fields[h.column].Type)
	}
	// The table of connectors would refer to itself.
	kinds := slices.Concat([]connector.Connector{topic.Connector}, heavy)
	i := slices.IndexFunc(kinds, func(c connector.Connector) bool {
		return c.Source != nil && (c.Name == v.Text("live.connector") || slices.Contains(c.Also, v.Text("live.connector")))
	})
	if i < 0 {
		return h, historySource.Fault("live.connector", "connector %q is not supported for live data; use topic or kafka", v.Text("live.connector"))
	}
	h.live = kinds[i].Source
	if h.files, err = half(filesPrefix, file.Connector.Source.Spec, v); err != nil {
		return h, err
	}
	if _, err := file.Connector.Source.About(h.files, rows); err != nil {
		return h, inner(filesPrefix, err)
	}
	if h.then, err = half(livePrefix, h.live.Spec, v); err != nil {
		return h, err
	}
	traits, err := h.live.About(h.then, rows)
	if err == nil && traits.Mode != connector.Append {
		err = historySource.Fault("live.connector", "the live source must be append-only")
	}
	return h, inner(livePrefix, err)
}

// half reads the options of one of the two, as SQL has them: all are texts.
func half(prefix string, spec connector.Spec, v connector.Values) (connector.Values, error) {
	with := map[string]string{}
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
	return out, inner(prefix, err)
}

// hiddenAll refuses secrets that stand in a file, which nobody else looks for here.
func hiddenAll(prefix string, spec connector.Spec, v connector.Values) error {
	for _, name := range v.Given() {
		option, ok := strings.CutPrefix(name, prefix)
		if f, _ := spec.Field(option); ok && f != nil && f.Type == connector.Secret && !strings.Contains(v.Text(name), connector.SecretPrefix) {
			return historySource.Fault(name, "this option is a secret and cannot be written in the file; run weir secret set NAME and use ${secret:NAME}")
		}
	}
	return nil
}

// inner says of a mistake in an option which one of the history's it is.
func inner(prefix string, err error) error {
	var field *connector.FieldError
	if errors.As(err, &field) && field.Kind != historySource.Kind {
		return historySource.Fault(prefix+field.Field, "%s", field.Reason)
	}
	return err
}

func openHistory(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	h, err := historyOf(v, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg, err := file.ReadSourceConfig(env, h.files, rows)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	cfg.Watch, cfg.Once = time.Second, true
	before, err := file.NewSource(cfg)
	if err != nil {
		return nil, err
	}
	after, err := h.live.Open(ctx, env, h.then, rows)
	if err != nil {
		return nil, fmt.Errorf("open the live source: %w", err)
	}
	return hybrid.New(hybrid.Config{Past: before, Live: after, Column: h.column, Until: h.until, NATS: env.Ours.(topic.Cluster).NATS, Log: env.Log}), nil
}

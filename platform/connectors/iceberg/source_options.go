package iceberg

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

const latest = "latest"

var sourceSpec = connector.Spec{
	Kind:      "iceberg source",
	Normalize: normalize,
	Doc: "Reads the current snapshot of a table in a single task, and applies position deletes, equality deletes and deletion vectors. If the streaming option is set, the source then continues to " +
		"read appended rows. It skips compactions, and fails if it encounters a snapshot that updates or deletes rows. Columns are matched by name. If you declare no columns, they are inferred from the table. The table must use format version 1, 2 or 3, and Parquet files with field IDs.",
	Fields: slices.Concat(tableFields, []connector.Field{
		{Name: "streaming", Type: connector.Flag, Role: connector.RoleEnd, Doc: "Keep reading the rows that are appended by later snapshots."},
		{Name: "start", Type: connector.Text, Role: connector.RoleSelection, Default: "snapshot", Doc: "Where a streaming source starts if there is no checkpoint.", Choices: []connector.Choice{
			{Name: "snapshot", Doc: "read all rows of the current snapshot first"}, {Name: latest, Doc: "read only rows that are appended later"}}},
		{Name: "monitor_interval", Also: []string{"monitor-interval"}, Type: connector.Duration, Role: connector.RoleTuning, Default: "10s", Doc: "How often a streaming source checks for new snapshots."},
		formatoptions.RequireInstantsField,
	}, accessFields),
}

func sourceConfig(v connector.Values, rows *schema.Schema) (cfg SourceConfig, err error) {
	cfg = SourceConfig{Streaming: v.Flag("streaming"), Latest: v.Text("start") == latest, PollEvery: v.Duration("monitor_interval")}
	cfg.RequireInstants = v.Flag(formatoptions.RequireInstantsField.Name)
	switch {
	case cfg.Latest && !cfg.Streaming:
		return cfg, sourceSpec.Fault("start", "%s requires the streaming option", latest)
	case cfg.PollEvery <= 0:
		return cfg, sourceSpec.Fault("monitor_interval", "the interval must be positive")
	}
	cfg.Config, err = tableConfig(sourceSpec, v, rows)
	return cfg, err
}

func aboutSource(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
	cfg, err := sourceConfig(v, rows)
	return connector.SourceTraits{Bounded: !cfg.Streaming}, err
}

func openSource(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
	cfg, err := sourceConfig(v, rows)
	if err == nil {
		err = cfg.connect(ctx, sourceSpec, env, v)
	}
	if err != nil {
		return nil, optionError{err}
	}
	return NewSource(cfg), nil
}

func describeTable(ctx context.Context, env connector.Env, v connector.Values) (d connector.Description, err error) {
	opened, err := openSource(ctx, env, v, nil)
	if err != nil {
		return d, err
	}
	defer opened.Close()
	s := opened.(*Source)
	if d, err = s.describe(ctx); err != nil {
		err = fmt.Errorf("%s: %w", s.name, err)
	}
	return d, err
}

package mirrorsink

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

var exclusiveField = connector.Field{Name: "exclusive", Type: connector.Flag, Role: connector.RoleTuning,
	Doc: "Declares that only the mirror writes to the destination tables. A snapshot or TRUNCATE then also deletes rows from tables that Weir did not create."}

var enforceField = connector.Field{Name: "enforce_foreign_keys", Type: connector.Flag, Role: connector.RoleTuning,
	Doc: "Check the destination's foreign keys and fire PostgreSQL's ordinary triggers. By default, the sink skips them, as logical replication does. " +
		"In PostgreSQL, skipping requires GRANT SET ON PARAMETER session_replication_role or a superuser; other users always enforce them."}

// Config configures the sink of a mirror.
type Config struct {
	Server    database.Server
	Schema    string
	Marks     database.Name
	OnDrop    string // a value of mirror.OnDropField
	Exclusive bool

	EnforceForeignKeys bool
	// WindowBytes bounds the rows that a publication collects before it writes them. Zero selects the default.
	WindowBytes int
	// MaxLockWait is how long all tables wait for the lock that DDL requires on one of them. Zero selects the default.
	MaxLockWait time.Duration
}

// Kind returns the sink of a mirror connector. If nested is set, each database of a server has its own schemas.
func Kind(name string, address database.URL, nested bool, open func(Config) (connector.Sink, error)) *connector.SinkKind {
	spec := connector.Spec{
		Kind:   name + " sink",
		Doc:    "Creates, alters and writes the tables of a schema. The changes of a checkpoint are committed in one transaction.",
		Fields: slices.Concat(address.Fields(), []connector.Field{mirror.SchemaField, mirror.OnDropField, exclusiveField, enforceField, database.MarksField}),
	}
	read := func(v connector.Values, rows *schema.Schema) (cfg Config, err error) {
		cfg = Config{Schema: v.Text(mirror.SchemaField.Name), Marks: database.Name(v.Text(database.MarksField.Name)), OnDrop: v.Text(mirror.OnDropField.Name), Exclusive: v.Flag(exclusiveField.Name)}
		if rows != nil && !rows.Equal(mirror.Events) {
			return cfg, spec.Fault(mirror.SchemaField.Name, "the input must be the source of a mirror; use CREATE DATABASE … AS DATABASE")
		}
		cfg.EnforceForeignKeys = v.Flag(enforceField.Name)
		parts, err := cfg.Marks.Parts()
		if len(parts) == 1 { // the mark must be dropped and restored together with the tables
			cfg.Marks, err = nameOf(cfg.Schema, parts[0])
		}
		if err != nil {
			return cfg, spec.Fault(database.MarksField.Name, "%v", err)
		}
		cfg.Server, err = address.Read(spec, v)
		return cfg, err
	}
	return &connector.SinkKind{
		Spec: spec,
		About: func(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
			_, err := read(v, rows)
			return connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce}, Single: true}, err
		},
		SchemaScope: func(v connector.Values) string {
			server, _ := address.Read(spec, v) // About has validated it
			scope := strings.ReplaceAll(strings.ToLower(server.Address()), "localhost", "127.0.0.1")
			if nested {
				scope += "/" + server.Database
			}
			return scope
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
			cfg, err := read(v, rows)
			if err != nil {
				return nil, connector.InvalidConfig(err)
			}
			cfg.Server.Use(env)
			return open(cfg)
		},
	}
}

// nameOf returns the qualified name of a table.
func nameOf(schema, table string) (database.Name, error) {
	name := database.Qualify(schema, table)
	return name, name.Check()
}

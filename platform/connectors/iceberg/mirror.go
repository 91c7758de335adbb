package iceberg

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/record/connector"
)

// Mirror writes the tables of a mirror to a namespace.
var Mirror = connector.Connector{
	Name:    "iceberg-mirror",
	Doc:     "All tables of an Iceberg namespace, as the destination of a mirror.",
	Example: mirrortarget.Example(`'type' = 'iceberg', 'catalog' = 'http://catalog:8181', 'warehouse' = 'lake'`),
	Catalog: &connector.Catalog{Types: []string{"iceberg"}, MirrorTypes: mirror.TypedTimes},
	Sink:    &connector.SinkKind{Spec: mirrorSpec, About: aboutMirror, Open: openMirror},
}

var mirrorSpec = connector.Spec{
	Kind:      "iceberg-mirror sink",
	Normalize: normalize,
	Doc:       "Creates, alters and upserts the tables of a namespace. Each table is committed separately, exactly once.",
	Fields: slices.Concat(
		mirrortarget.Fields(sinkSpec, "catalog", "warehouse", "credential", "token", "token_url", "scope", "signing", "access_delegation"),
		[]connector.Field{mirror.SchemaField,
			{Name: "path", Type: connector.Text, Role: connector.RoleLocation, Public: true,
				Doc: "A directory in a bucket or on the server. New tables are stored in PATH/SCHEMA/TABLE. Required if no catalog is used."},
			{Name: mirror.OnDropField.Name, Type: connector.Text, Role: connector.RoleTuning, Default: mirror.KeepDropped, Doc: mirror.OnDropField.Doc, Choices: []connector.Choice{
				{Name: mirror.KeepDropped, Doc: "keep the table or column, and preserve its values in a snapshot with the tag " + mirrorTagPrefix + "N"},
				{Name: mirror.DropDropped, Doc: "delete the table's mirrored rows; drop the column if the table was empty when the mirror started"},
				{Name: mirror.StopDropped, Doc: "mark the table as stale"}}},
		},
		mirrortarget.Fields(sinkSpec, "commit_interval", "commit_bytes", "compaction", "snapshot_retention"), accessFields),
}

const (
	maxTableName     = 255
	concurrentTables = 8
)

var mirrorNamespace = lazyregexp.New(`^[\w-]+(\.[\w-]+)*$`)

func mirrorConfig(v connector.Values) (Config, error) {
	if v.Text("catalog") == "" && v.Text("path") == "" {
		return Config{}, mirrorSpec.Fault("catalog", "set catalog to the URL of a REST catalog, or path to a directory")
	}
	cfg, err := locationConfig(mirrorSpec, v, "")
	cfg.CommitEvery, cfg.CommitBytes = v.Duration("commit_interval"), int(v.Number("commit_bytes"))
	cfg.Compact, cfg.Retention = v.Flag("compaction") || !v.Has("compaction"), v.Duration("snapshot_retention")
	return cfg, err
}

func aboutMirror(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits, err := mirrortarget.About(mirrorSpec, v, rows, mirrorNamespace)
	_, invalid := mirrorConfig(v)
	return traits, cmp.Or(err, invalid)
}

func openMirror(ctx context.Context, env connector.Env, v connector.Values, _ *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	cfg, err := mirrorConfig(v)
	if err == nil {
		err = cfg.connect(ctx, mirrorSpec, env, v)
	}
	if err != nil {
		return nil, optionError{err}
	}
	return newMirrorSink(cfg, v.Text(mirror.SchemaField.Name), v.Text(mirror.OnDropField.Name)), nil
}

// mirrorSink applies committed events to their tables. Unlike Sink, it encodes files only when it publishes them, because their
// field IDs depend on schema changes that must not be made before their checkpoint is committed.
type mirrorSink struct {
	mirrortarget.Tables
	cfg               Config
	namespace, onDrop string
	// stores are the idle clients. Tables take turns with them, so that each does not require its own token and connections.
	stores chan tableStore

	mu       sync.Mutex
	sinks    map[string]*Sink
	rejected mirrortarget.Rejections
	reported map[string]uint64 // by table, the step whose rows are in rejected
	// predecessors are the writers whose state, including the keys of their rows, was restored from a savepoint.
	predecessors []string
}

func newMirrorSink(cfg Config, namespace, onDrop string) *mirrorSink {
	s := &mirrorSink{cfg: cfg, namespace: namespace, onDrop: onDrop, stores: make(chan tableStore, concurrentTables), sinks: map[string]*Sink{}}
	for range concurrentTables {
		s.stores <- newTableStore(&cfg)
	}
	return s
}

// acquire returns the sink of a table, which is valid until release is called.
func (s *mirrorSink) acquire(table string) (_ *Sink, release func()) {
	store, name, location := <-s.stores, mirrortarget.Name("", table, maxTableName), ""
	if s.cfg.Location != "" {
		location = strings.TrimSuffix(s.cfg.Location, "/") + "/" + s.namespace + "/" + name
	}
	name = s.namespace + "." + name
	switch c := store.catalog.(type) {
	case *restCatalog:
		c.cfg.Table, c.name, c.location = name, strings.Split(name, "."), location
	case *folder:
		c.root, c.forWriting = location, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sinks[table] == nil {
		s.sinks[table] = &Sink{cfg: s.cfg}
	}
	sink := s.sinks[table]
	sink.files, sink.catalog, sink.name = store.files, writableCatalog{store.catalog}, "table "+name
	return sink, func() { s.stores <- store }
}

// Hooks implements connector.HookProvider.
func (s *mirrorSink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{StaleTables: s.StaleTables}
}

// Open checks the access to the namespace, unless the job is restored.
func (s *mirrorSink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	if !connector.CallerOf(ctx).Restored {
		probe, release := s.acquire("weir_connection_test")
		defer release()
		if _, err := probe.catalog.load(ctx); err != nil && !errors.Is(err, errNoTable) {
			return nil, err
		}
	}
	return &mirrorWriter{sink: s, id: id, last: map[string]uint64{}, open: map[string]*tableEvents{}, encoder: mirror.NewEncoder()}, nil
}

func (s *mirrorSink) Close() error {
	s.rejected.Reset()
	if s.cfg.Catalog != nil {
		s.cfg.Catalog.Client.CloseIdleConnections()
	}
	return nil
}

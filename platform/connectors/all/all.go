// Package all is the table of connectors. It must not know how any of them
// works, nor who reads or writes through it.
package all

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/blackhole"
	"github.com/weirstream/weir/platform/connectors/datagen"
	"github.com/weirstream/weir/platform/connectors/elastic"
	"github.com/weirstream/weir/platform/connectors/faker"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/connectors/http"
	"github.com/weirstream/weir/platform/connectors/hybrid"
	"github.com/weirstream/weir/platform/connectors/mqtt"
	corenats "github.com/weirstream/weir/platform/connectors/nats"
	"github.com/weirstream/weir/platform/connectors/nexmark"
	"github.com/weirstream/weir/platform/connectors/printer"
	"github.com/weirstream/weir/platform/connectors/queryio"
	"github.com/weirstream/weir/platform/connectors/rabbitmq"
	"github.com/weirstream/weir/platform/connectors/replies"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/connectors/sqlite"
	"github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/connectors/values"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// connectors are what a pipeline file may name.
var connectors = builtIn(nil)

// Include adds the connectors of package heavy. Call it from an init function, before Register.
func Include(heavy []connector.Connector) { connectors = builtIn(heavy) }

func builtIn(heavy []connector.Connector) []connector.Connector {
	return slices.Concat([]connector.Connector{
		topic.Connector,
		file.Connector,
		datagen.Connector,
		faker.Connector,
		nexmark.Connector,
	}, heavy, []connector.Connector{
		hybrid.Connector(slices.Concat([]connector.Connector{topic.Connector}, heavy)),
		topic.Mirror,
		sqlite.Connector,
		elastic.Connector,
		corenats.Connector,
		corenats.BucketConnector,
		rabbitmq.Kind.Connector(),
		mqtt.Kind.Connector(),
		http.Connector,
		viewsource.Connector,
		printer.Connector,
		blackhole.Connector,
	})
}

// placed are what only the planner names.
var placed = []connector.Connector{values.Connector, queryio.View, queryio.State, queryio.Result, replies.Connector}

// The kinds of connectors that others know by name.
const (
	Topic     = topic.Name
	File      = file.Name
	kafkaName = "kafka"

	icebergName = "iceberg"
	// Replies answers calls of functions; only the planner places it.
	Replies = replies.Name
	// Values has the rows of a query's VALUES; only SQL places it.
	Values = values.Name
	// View has the rows of a materialized view at one checkpoint; only queries read it.
	View = queryio.ViewName
	// State has what an operator of a pipeline keeps; only queries read it.
	State = queryio.StateName
	// Result is where the rows of a query go: to whoever runs it.
	Result = queryio.ResultName
)

// Environment is what connectors need from their server.
type Environment struct {
	NATS *nats.Conn
	// Namespace qualifies topic names if Reach names no namespace.
	Namespace string
	// Topic finds a topic in the catalog.
	Topic func(ctx context.Context, namespace, name string) (jetstream.Topic, error)
	// EnsureTopic is like Topic, but creates a missing topic. It is nil without a server.
	EnsureTopic func(ctx context.Context, namespace, name string, partitions int) (jetstream.Topic, error)
	// FollowView streams a materialized view. It is nil without a server.
	FollowView viewsource.Server
	// Secret gives the value of a secret that options refer to; nil: there are none.
	Secret func(ctx context.Context, namespace, name string) (string, error)
	// Reach says what may be reached by what is opened with a context; nil: everything.
	Reach  func(ctx context.Context) (*allowlist.Limits, error)
	Alone  bool      // see connector.Env
	Stdin  io.Reader // nil: the process's
	Stdout io.Writer // nil: the process's
	Log    *slog.Logger
}

// Table gives the connectors that a pipeline file may name.
func Table() []connector.Connector { return connectors }

// Kinds lists the connectors that a pipeline file may name.
func Kinds() []string {
	kinds := make([]string, len(connectors))
	for i, c := range connectors {
		kinds[i] = c.Name
	}
	return kinds
}

// Find gives a connector that a pipeline file names, under any of its names.
func Find(kind string) (*connector.Connector, error) {
	for i := range connectors {
		if c := &connectors[i]; c.Name == kind || slices.Contains(c.Also, kind) {
			return c, nil
		}
	}
	if leftOut[kind] {
		return nil, fmt.Errorf("connector %q is not available because this binary was built with -tags light; rebuild without that tag", kind)
	}
	if near := connector.Nearest(kind, Kinds()); near != "" {
		return nil, fmt.Errorf("unknown connector %q: did you mean %q?", kind, near)
	}
	return nil, fmt.Errorf("unknown connector %q: available connectors are %s", kind, strings.Join(Kinds(), ", "))
}

// find gives any connector that a graph may have.
func find(kind string) (*connector.Connector, error) {
	if c := registered(kind); c != nil {
		return c, nil
	}
	return Find(kind)
}

// registered is like find, but returns nil for an unknown name.
func registered(kind string) *connector.Connector {
	for _, table := range [][]connector.Connector{connectors, placed} {
		for i := range table {
			if c := &table[i]; c.Name == kind || slices.Contains(c.Also, kind) {
				return c
			}
		}
	}
	return nil
}

// Source gives the reading half of a connector.
func Source(kind string) (*connector.SourceKind, error) {
	c, err := find(kind)
	if err == nil && c.Source == nil {
		err = fmt.Errorf("connector %q cannot be used as a source", kind)
	}
	if err != nil {
		return nil, err
	}
	return c.Source, nil
}

// Sink gives the writing half of a connector.
func Sink(kind string) (*connector.SinkKind, error) {
	c, err := find(kind)
	if err == nil && c.Sink == nil {
		err = fmt.Errorf("connector %q cannot be used as a sink", kind)
	}
	if err != nil {
		return nil, err
	}
	return c.Sink, nil
}

// SourceSpec describes the options of a connector's sources.
func SourceSpec(kind string) (connector.Spec, error) {
	s, err := Source(kind)
	if err != nil {
		return connector.Spec{}, err
	}
	return s.Spec, nil
}

// SinkSpec describes the options of a connector's sinks.
func SinkSpec(kind string) (connector.Spec, error) {
	s, err := Sink(kind)
	if err != nil {
		return connector.Spec{}, err
	}
	return s.Spec, nil
}

// OpenSource makes a source that gives rows of that schema. What only another
// pipeline file can mend is refused with connector.ErrPermanent.
func OpenSource(ctx context.Context, env Environment, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
	s, err := Source(kind)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	if options, err = env.reveal(ctx, options); err != nil {
		return nil, err
	}
	v, err := s.Spec.Read(options)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	e := env.env(ctx)
	if kind == viewsource.Name && env.FollowView != nil {
		e.Ours = env.views(ctx)
	}
	return s.Open(ctx, e, v, rows)
}

// OpenSink makes a sink that takes rows of that schema. What only another
// pipeline file can mend is refused with connector.ErrPermanent.
func OpenSink(ctx context.Context, env Environment, kind string, options json.RawMessage, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	s, err := Sink(kind)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	if options, err = env.reveal(ctx, options); err != nil {
		return nil, err
	}
	v, err := s.Spec.Read(options)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return s.Open(ctx, env.env(ctx), v, rows, plan)
}

// Holds tells whether sources of a connector hold something outside that Forget gives back.
func Holds(kind string) bool {
	c, err := find(kind)
	return err == nil && c.Source != nil && c.Source.Forget != nil
}

// Forget gives back what a source holds outside, once its pipeline is deleted.
func Forget(ctx context.Context, env Environment, kind string, options json.RawMessage, owner string) error {
	s, err := Source(kind)
	if err != nil || s.Forget == nil {
		return err
	}
	v, err := env.values(ctx, s.Spec, options)
	if err != nil {
		return err
	}
	return s.Forget(ctx, env.env(ctx), v, owner)
}

// RetainedWAL returns the bytes of WAL that a database keeps for a source.
func RetainedWAL(ctx context.Context, env Environment, kind string, options json.RawMessage, owner string) (int64, error) {
	s, err := Source(kind)
	if err != nil || s.RetainedWAL == nil {
		return 0, err
	}
	v, err := env.values(ctx, s.Spec, options)
	if err != nil {
		return 0, err
	}
	return s.RetainedWAL(ctx, env.env(ctx), v, owner)
}

// values parses options, with their secrets revealed.
func (env Environment) values(ctx context.Context, spec connector.Spec, options json.RawMessage) (connector.Values, error) {
	options, err := env.reveal(ctx, options)
	if err != nil {
		return connector.Values{}, err
	}
	return spec.Read(options)
}

// OpenLookup makes what finds rows of that schema by key columns. What only another pipeline
// file can mend is refused with connector.ErrPermanent.
func OpenLookup(ctx context.Context, env Environment, kind string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error) {
	c, err := find(kind)
	if err == nil && c.Lookup == nil {
		err = fmt.Errorf("connector %q does not support lookup joins", kind)
	}
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	if options, err = env.reveal(ctx, options); err != nil {
		return nil, err
	}
	v, err := c.Lookup.Spec.Read(options)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return c.Lookup.Open(ctx, env.env(ctx), v, key, rows)
}

// Package conntest tests the connections of every source, lookup table and sink in a pipeline file. It reads a few
// records, writes nothing, and reports the results. It does not depend on individual connectors or run a pipeline.
package conntest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/base/problem"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// patience is the timeout of a connection test, after which the system counts as unavailable.
const patience = 12 * time.Second

// Options holds the dependencies of connection tests.
type Options struct {
	// Plan returns the namespace and the job graph of a pipeline file.
	Plan func(ctx context.Context, namespace, text string) (of string, g *jobgraph.Graph, err error)
	// Env returns the environment that this server provides to connectors.
	Env func() connectors.Environment
	// Describe looks up the columns of a source. Its errors contain no secrets.
	Describe func(ctx context.Context, namespace, kind string, options json.RawMessage) (connector.Description, error)
	// Hide removes secrets from a string.
	Hide func(string) string
}

// Service tests connectors.
type Service struct{ options Options }

// New returns the service.
func New(o Options) *Service { return &Service{o} }

// Run tests all connections of a file concurrently.
func (s *Service) Run(ctx context.Context, r *weirv1.TryConnectorsRequest) (*weirv1.TryConnectorsResponse, error) {
	namespace, g, err := s.options.Plan(ctx, r.GetNamespace(), r.GetFile())
	var bad *pipelines.ProblemsError
	if errors.As(err, &bad) {
		return &weirv1.TryConnectorsResponse{Problems: pipelines.Problems(bad.Problems)}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("try connectors: %w", err)
	}
	ctx = connector.For(ctx, connector.Caller{Namespace: namespace, Once: true})
	out := &weirv1.TryConnectorsResponse{}
	var all sync.WaitGroup
	for i := range g.Stages {
		for k := range g.Stages[i].Operators {
			t := s.trial(&g.Stages[i].Operators[k])
			if t == nil {
				continue
			}
			out.Trials = append(out.Trials, t.said)
			all.Go(func() { t.run(ctx, s.options.Hide) })
		}
	}
	all.Wait()
	return out, nil
}

// connection is the union of the connection fields in operator configurations. No operator has all of them.
type connection struct {
	Connector string
	Options   json.RawMessage
	Mode      connector.Mode
	Key       []string
	Columns   string
	RightKey  []string
}

// connectionOf returns the zero value for an operator without a connector.
func connectionOf(o *jobgraph.Operator) connection {
	if c := physical.As[source.Config](o); c != nil {
		return connection{Connector: c.Connector, Options: c.Options}
	}
	if c := physical.As[sink.Config](o); c != nil {
		return connection{Connector: c.Connector, Options: c.Options, Mode: c.Mode, Key: c.Key}
	}
	if c := registry.FactsOf(o).Lookup; c != nil {
		return connection{Connector: c.Connector, Options: c.Options, Key: c.InputKey, Columns: c.Columns, RightKey: c.Key}
	}
	return connection{}
}

// trial is the connection test of one operator.
type trial struct {
	connection
	operator *jobgraph.Operator
	env      connectors.Environment
	log      *listener
	try      func(ctx context.Context) error
	said     *weirv1.ConnectorTrial
	lacking  map[string]bool // columns that have been null in every record so far
}

// trial returns nil for an operator without a connector, and for the dead-letter sinks that Weir adds.
func (s *Service) trial(o *jobgraph.Operator) *trial {
	t := &trial{operator: o, env: s.options.Env(), said: &weirv1.ConnectorTrial{Operator: o.ID}}
	var spec connector.Spec
	t.connection = connectionOf(o)
	c, err := connectors.Find(t.Connector)
	switch {
	case err != nil || planner.IsDeadLetters(o.ID):
		return nil
	case o.Kind == source.Kind && c.Source != nil:
		t.said.Role, t.try, spec = "source", t.read, c.Source.Spec
	case o.Kind == sink.Kind && c.Sink != nil:
		t.said.Role, t.try, spec = "sink", t.reach, c.Sink.Spec
	case registry.Of(o.Kind).External == registry.ExternalTable && c.Lookup != nil:
		t.said.Role, t.try, spec = "lookup", t.question, c.Lookup.Spec
	default:
		return nil
	}
	t.said.Connector, t.said.Target = c.Name, placeOf(spec, t.Options)
	t.log = &listener{next: t.env.Log}
	t.env.Log = t.log.logger()
	return t
}

// placeOf names the object that is read or written, such as a topic or a table. It is the first option that is both required and public.
func placeOf(spec connector.Spec, options json.RawMessage) string {
	given := map[string]any{}
	_ = json.Unmarshal(options, &given) // opening the connector reports the error
	for _, f := range spec.Fields {
		if text, ok := given[f.Name].(string); ok && f.Required && f.Public {
			return text
		}
	}
	return ""
}

func (t *trial) run(ctx context.Context, hide func(string) string) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := panics.Catch(func() error { return t.try(ctx) })
	if err == nil {
		return
	}
	text := connector.Plain(err)
	if errors.Is(err, context.DeadlineExceeded) {
		// Many connectors keep retrying beyond this timeout, and log the reason.
		text = fmt.Sprintf("no response within %s", patience)
		if heard := t.log.last(); heard != "" {
			text += ": " + heard
		}
	}
	t.said.Problem = hide(text)
	if hint, ok := problem.HintOf(err); ok {
		t.said.Hint = hide(hint)
	}
}

func (t *trial) openSink(ctx context.Context) (connector.Sink, error) {
	rows, err := schema.Parse(t.operator.Inputs[0])
	if err != nil {
		return nil, err
	}
	return connectors.OpenSink(ctx, t.env, t.Connector, t.Options, rows, connector.SinkPlan{Mode: t.Mode, Key: t.Key, Guarantee: connector.AtLeastOnce})
}

// reach opens a writer without writing anything.
func (t *trial) reach(ctx context.Context) error {
	s, err := t.openSink(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	t.said.Result = "writable"
	if try := connector.SinkHooksOf(s).Try; try != nil {
		t.said.Result, err = try(ctx)
		return err
	}
	w, err := s.Open(ctx, connector.WriterID{Pipeline: "trial", Sink: t.operator.ID})
	if err != nil {
		return err
	}
	return w.Close()
}

// question looks up a key that is unlikely to exist.
func (t *trial) question(ctx context.Context) error {
	rows, err := schema.Parse(t.Columns)
	if err != nil {
		return err
	}
	left, err := schema.Parse(t.operator.Inputs[0])
	if err != nil {
		return err
	}
	if left, err = left.Project(t.Key...); err != nil {
		return err
	}
	l, err := connectors.OpenLookup(ctx, t.env, t.Connector, t.Options, t.RightKey, rows)
	if err != nil {
		return err
	}
	defer l.Close()
	b := batch.NewBuilder(left)
	for i := range left.Fields {
		b.Column(i).AppendNull()
	}
	b.EndRow(batch.NoTime)
	keys := b.Finish("", 0)
	defer keys.Release()
	found, _, err := l.Find(ctx, keys)
	if found != nil {
		found.Release()
	}
	t.said.Result = "lookup succeeded"
	return err
}

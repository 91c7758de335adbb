package database

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// Tables builds the source, lookup and sink of one kind of database. S is the source configuration and W is the sink
// configuration.
type Tables[S, W any] struct {
	Source, Sink connector.Spec
	// Read and Write parse and validate the options.
	Read  func(connector.Values, *schema.Schema) (S, error)
	Write func(connector.Values, *schema.Schema) (W, error)
	// Scan, Ask and Fill open them. Nothing connects before it is used.
	Scan   func(S, connector.Env) connector.Source
	Ask    func(of S, env connector.Env, key []string) connector.Lookup
	Fill   func(W, connector.Env, connector.SinkPlan) (connector.Sink, error)
	Single bool // one task writes
	// ChecksColumns is the value for connector.SinkCapabilities.
	ChecksColumns bool
	// CommitKey returns the connector.SinkTraits.CommitKey of a sink. It requires a Link that is a Joiner, and is optional.
	CommitKey func(W, connector.Values) string
	// Describe infers the columns of a source. It is optional.
	Describe func(context.Context, connector.Env, connector.Values) (connector.Description, error)
}

// SourceKind returns the bounded source.
func (t Tables[S, W]) SourceKind() *connector.SourceKind {
	return &connector.SourceKind{
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayScan},
		Spec:         t.Source, Describe: t.Describe,
		About: func(v connector.Values, rows *schema.Schema) (connector.SourceTraits, error) {
			_, err := t.Read(v, rows)
			return connector.SourceTraits{Bounded: true}, err
		},
		Open: func(ctx context.Context, env connector.Env, v connector.Values, rows *schema.Schema) (connector.Source, error) {
			of, err := t.Read(v, rows)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
			}
			source := t.Scan(of, env)
			if s, ok := source.(SnapshotSharer); ok && connector.CallerOf(ctx).Scope != nil {
				s.ShareSnapshot(connector.CallerOf(ctx))
			}
			return source, nil
		},
	}
}

// LookupKind returns the lookup.
func (t Tables[S, W]) LookupKind() *connector.LookupKind {
	return &connector.LookupKind{
		Spec: t.Source,
		Open: func(_ context.Context, env connector.Env, v connector.Values, key []string, rows *schema.Schema) (connector.Lookup, error) {
			of, err := t.Read(v, rows)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
			}
			return t.Ask(of, env, key), nil
		},
	}
}

// SinkKind returns the sink.
func (t Tables[S, W]) SinkKind() *connector.SinkKind {
	return &connector.SinkKind{
		Capabilities: connector.SinkCapabilities{Upserts: true, TypedKeys: true, SQLTable: true, ChecksColumns: t.ChecksColumns},
		Spec:         t.Sink,
		About: func(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
			traits := Traits(v)
			traits.Single = t.Single
			to, err := t.Write(v, rows)
			if err == nil && t.CommitKey != nil {
				traits.CommitKey = t.CommitKey(to, v)
			}
			if err == nil && rows != nil {
				_, err = t.Fill(to, connector.Env{}, connector.SinkPlan{})
			}
			return traits, err
		},
		Open: func(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
			to, err := t.Write(v, rows)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
			}
			s, err := t.Fill(to, env, plan)
			if err != nil {
				return nil, fmt.Errorf("%s: %w: %w", t.Sink.Kind, connector.ErrPermanent, err)
			}
			return s, nil
		},
	}
}

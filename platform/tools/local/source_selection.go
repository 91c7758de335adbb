package local

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
)

// eitherSource reads the lines that were supplied for a source. Without any, it reads from the source's connector, as on a server.
type eitherSource struct {
	operator.Source
	lines    *lineSource
	given    map[string]Input
	identity *runIdentity
	forget   func() error // nil if the source holds no external resources
}

var _ operator.Source = (*eitherSource)(nil)

// Open opens the source that the operator's name selects.
func (e *eitherSource) Open(ctx *operator.Context) error {
	if e.Source = e.lines; e.given[ctx.Operator] == nil {
		if holdsResources(ctx.Config) {
			ctx.PipelineUID = e.identity.uid()
		}
		e.Source = source.New(source.Deps{Open: func(c context.Context, kind string, options json.RawMessage, rows *schema.Schema) (connector.Source, error) {
			if owner := connector.Owner(ctx.PipelineUID, ctx.Identity.Operator); connectors.Holds(kind) {
				e.forget = func() error {
					c, cancel := context.WithTimeout(context.Background(), forgetFor)
					defer cancel()
					return connectors.Forget(c, connectors.Environment{Log: ctx.Log}, kind, options, owner)
				}
			}
			return connectors.OpenSource(c, connectors.Environment{Log: ctx.Log}, kind, options, rows)
		}})
	}
	return e.Source.Open(ctx)
}

// forgetFor is the timeout for releasing external resources at the end of a run.
const forgetFor = 10 * time.Second

// Close closes the source and releases its external resources, because a local run never resumes.
func (e *eitherSource) Close() error {
	err := e.Source.Close()
	if e.forget != nil {
		if failed := e.forget(); failed != nil {
			e.identity.leaked.Store(true)
			return errors.Join(err, failed)
		}
	}
	return err
}

// holdsResources reports whether the source with a configuration creates objects in an external system.
func holdsResources(config json.RawMessage) bool {
	var c source.Config
	return json.Unmarshal(config, &c) == nil && connectors.Holds(c.Connector)
}

// lookups returns the dependencies with which lookup joins query external systems, as on a server.
func lookups(log *slog.Logger) lookupjoin.Deps {
	return lookupjoin.Deps{Open: func(c context.Context, kind string, options json.RawMessage, key []string, rows *schema.Schema) (connector.Lookup, error) {
		return connectors.OpenLookup(c, connectors.Environment{Log: log}, kind, options, key, rows)
	}}
}

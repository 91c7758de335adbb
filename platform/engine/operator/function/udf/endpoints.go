package udf

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
)

// endpointClients are the clients of the endpoints that a function declares.
type endpointClients struct {
	byName map[string]*endpoint.Client
	// backlog is the number of outstanding requests that keeps all endpoints busy.
	backlog int
	stop    func()
}

func (e *endpointClients) open(ctx *operator.Context, o *Operator, names []string) error {
	var life context.Context
	life, e.stop = ctx.Life(connector.For(context.Background(), connector.Caller{PipelineUID: ctx.PipelineUID}))
	life = connector.WithWarningListener(life, func(warning string) {
		ctx.Meter.Problem.Store(&operator.Problem{Text: warning, Micros: time.Now().UnixMicro()})
	})
	e.byName = map[string]*endpoint.Client{}
	for _, name := range names {
		config, ok := o.config.Endpoints[name]
		if !ok || o.deps.Endpoints == nil {
			return fmt.Errorf("endpoint %s of function %s is not available", name, o.config.Function)
		}
		client, err := endpoint.Open(name, config, ctx.Parallelism, o.deps.Endpoints(life), ctx.Meter.Hear)
		if err != nil {
			return err
		}
		e.byName[name] = client
		e.backlog += client.Backlog()
	}
	return nil
}

func (e *endpointClients) close() {
	e.stop()
	for _, client := range e.byName {
		client.Close()
	}
}

// stepKey returns the idempotency key of a step.
func (j *journal) stepKey(number int) string {
	key := sha256.Sum256(fmt.Appendf(nil, "%x %d %x", j.ID, number, j.Steps[number].Digest))
	return hex.EncodeToString(key[:16])
}

// UsesAccessOptions reports whether an endpoint has options that older workers would ignore.
func (c *Config) UsesAccessOptions() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Endpoints)), endpoint.Config.UsesAccessOptions)
}

package remote

import (
	"encoding/json"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
)

// place is a function endpoint, or a module that contains the functions, with the addresses that are waiting to send a
// request to it.
type place struct {
	config   Place
	endpoint *endpoint.Endpoint
	module   *module // used instead of the endpoint; can be nil
	calls    *async.Calls[result]
	flying   int64            // bytes of the requests in flight
	ready    []*address       // addresses with pending messages and no request in flight
	named    *async.Endpoints // set for a named endpoint
	id       uint64           // changes with any change of the configuration
}

func openPlace(ctx *operator.Context, config Place, modules udf.Deps) (p *place, err error) {
	if config.MaxBatch <= 0 {
		config.MaxBatch = DefaultBatch
	}
	if config.MaxInFlight <= 0 {
		config.MaxInFlight = DefaultInFlight
	}
	config.MaxInFlight = min(config.MaxInFlight, MaxInFlight)
	if config.Endpoint.MaxConnections == 0 {
		config.Endpoint.MaxConnections = config.MaxInFlight
	}
	text, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	p = &place{config: config, id: xxhash.Sum64(text), calls: async.New[result](config.MaxInFlight, ctx.Wake)}
	switch {
	case config.Module.Module != "":
		p.module, err = openModule(ctx, config.Module, modules)
	case config.Endpoint.Named != nil:
		err = p.openNamed(ctx, modules)
	default:
		p.endpoint, err = endpoint.NewThrough(config.Endpoint, async.Network(ctx, modules.Endpoints).Dial)
	}
	if p.endpoint != nil {
		p.endpoint.Failed = (&trouble{log: ctx.Log, meter: ctx.Meter}).attempt
	}
	return p, err
}

// openNamed connects to a named endpoint of the pipeline.
func (p *place) openNamed(ctx *operator.Context, deps udf.Deps) error {
	named, clients := p.config.Endpoint.Named, async.NewEndpoints(ctx, deps.Endpoints)
	if err := clients.Open(named.Name, p.config.Endpoint.NamedConfig(), ctx.Parallelism); err != nil {
		clients.Close()
		return err
	}
	p.named, p.endpoint = clients, endpoint.NewNamed(p.config.Endpoint, clients.Client(named.Name))
	p.calls = async.New[result](min(p.config.MaxInFlight, clients.Backlog()), ctx.Wake) // more calls would time out in the queue
	return nil
}

func (p *place) room() bool {
	return p.calls.Room() && p.flying < MaxFlyingBytes && (p.module == nil || !p.module.full())
}

func (p *place) close() error {
	p.calls.Close()
	if p.endpoint != nil {
		p.endpoint.Close()
	}
	p.named.Close()
	if p.module != nil {
		return p.module.op.Close()
	}
	return nil
}

// openPlaces opens all places, and the table of their types.
func (o *Operator) openPlaces() error {
	configs := o.config.places()
	var types []string
	for _, c := range configs {
		for _, path := range c.Endpoint.Files() {
			if o.AuthorizeFile == nil {
				break
			}
			if err := o.AuthorizeFile(o.ctx.PipelineUID, path); err != nil {
				return err
			}
		}
		p, err := openPlace(o.ctx, c, o.modules)
		if err != nil {
			return err
		}
		o.places = append(o.places, p)
		for _, t := range c.Types {
			types = append(types, t)
			o.byRoute = append(o.byRoute, p)
		}
	}
	if len(types) == 0 {
		return nil
	}
	var err error
	if o.routes, err = dispatch.NewRoutes(types); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	return nil
}

// placeOf returns the place that serves a function type, or nil if there currently is none.
func (o *Operator) placeOf(typ string) *place {
	if o.routes == nil {
		return o.places[0]
	}
	if at := o.routes.Of([]byte(typ)); at < len(o.byRoute) {
		return o.byRoute[at]
	}
	return nil
}

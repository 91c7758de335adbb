package async

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// Endpoints holds the endpoint clients of one operator. Their failures and warnings appear in the operator's status.
type Endpoints struct {
	ctx     *operator.Context
	env     func(context.Context) endpoint.Env
	life    context.Context
	stop    func()
	clients map[string]*endpoint.Client
	backlog int
}

// NewEndpoints returns an empty set of clients, which the caller must close. env is nil if the process cannot call
// endpoints.
func NewEndpoints(ctx *operator.Context, env func(context.Context) endpoint.Env) *Endpoints {
	life, stop := ctx.Life(connector.For(context.Background(), connector.Caller{PipelineUID: ctx.PipelineUID}))
	life = connector.WithWarningListener(life, func(warning string) {
		ctx.Meter.Problem.Store(&operator.Problem{Text: warning, Micros: time.Now().UnixMicro()})
	})
	return &Endpoints{ctx: ctx, env: env, life: life, stop: stop, clients: map[string]*endpoint.Client{}}
}

// Open adds a client. The given number of tasks share the limits of its endpoint.
func (e *Endpoints) Open(name string, config endpoint.Config, tasks int) error {
	if e.env == nil {
		return fmt.Errorf("endpoint %s is not available in this execution mode", name)
	}
	client, err := endpoint.Open(name, config, tasks, e.env(e.life), e.ctx.Meter.Hear)
	if err != nil {
		return err
	}
	e.clients[name] = client
	e.backlog += client.Backlog()
	return nil
}

// Client returns the client of an endpoint, or nil.
func (e *Endpoints) Client(name string) *endpoint.Client { return e.clients[name] }

// Backlog returns the number of outstanding requests that keeps all endpoints busy.
func (e *Endpoints) Backlog() int { return e.backlog }

// Close closes the clients. The receiver can be nil.
func (e *Endpoints) Close() {
	if e == nil {
		return
	}
	e.stop()
	for _, client := range e.clients {
		client.Close()
	}
}

// Network returns the environment for a pipeline's requests that use no named endpoint. Its Dial and Proxy enforce the limits
// of the namespace. env can be nil, in which case there are none.
func Network(ctx *operator.Context, env func(context.Context) endpoint.Env) endpoint.Env {
	if env == nil {
		return endpoint.Env{Dial: new(net.Dialer).DialContext, Proxy: http.ProxyFromEnvironment}
	}
	return env(connector.For(context.Background(), connector.Caller{PipelineUID: ctx.PipelineUID}))
}

package server

import (
	"net/http"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/protocol/console"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/web"
)

// gatewayRole is the role of a process that only forwards API calls to the leader.
type gatewayRole struct {
	*node
	client *controllerClient
}

func (g *gatewayRole) addRoutes(mux *rpc.Router) error {
	g.client.addProxyRoutes(mux)
	g.client.addStatusRoutes(mux, g.snapshot)
	return nil
}

func (g *gatewayRole) ready() error {
	if g.client.URL() == "" {
		return errNoLeader
	}
	return nil
}

func (g *gatewayRole) snapshot() metrics.Snapshot { return g.nodeNumbers() }
func (g *gatewayRole) natsURL() string            { return g.options.NATSURL }

// addProxyRoutes forwards the API to the leader, and serves the console.
func (c *controllerClient) addProxyRoutes(mux *rpc.Router) {
	mux.Handle("/", rpc.Proxy(&rpcretry.Transport{Next: c.passing(), Target: func() (string, error) { return c.URL(), nil }, Failed: c.Failed, Silent: c.pulse().silent}))
	pages := console.Handler(web.Files())
	mux.Handle("GET /{$}", pages)
	mux.Handle("GET "+auth.ConsolePath, pages)
}

// addStatusRoutes serves the metrics and the health check of a process without a catalog.
func (c *controllerClient) addStatusRoutes(mux *rpc.Router, snapshot func() metrics.Snapshot) {
	mux.Handle("GET /metrics", c.toScrapers(metrics.Handler(snapshot)))
	mux.HandleFunc("GET "+cluster.HealthPath, func(w http.ResponseWriter, _ *http.Request) {
		cluster.SetLevelHeader(w.Header())
		_, _ = w.Write([]byte("ok\n")) // the caller is gone if it fails
	})
}

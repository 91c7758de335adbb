package server

import (
	"net/http"
	"strings"

	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/platform/protocol/console"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/usage"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/store/blob/httpblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
	"github.com/weirstream/weir/web"
)

// addRoutes serves the API, the console and the requests of other processes.
func (c *controllerRole) addRoutes(mux *rpc.Router) error {
	c.exec.addDiagnosticRoutes(mux, c.worker.profileFunctions, c.selfChecks)
	signIn, err := c.security.signIn()
	if err != nil {
		return err
	}
	s := c.services
	mux.Handle("/", c.toLeader(rpc.New(rpc.Deps{
		Node: c.raft.Node, Topics: s.topics, Pipelines: s.pipelines, Savepoints: s.savepoints, State: s.state, Queries: s.queries, Views: s.views,
		Usage: usage.New(c.nats.conn, c.options.Clock), Tables: s.definitions, ChangeSets: s.changeSets, Trials: c.trials(), Shadows: s.shadows, Verifier: s.verifier,
		Functions: s.functions, Modules: c.exec.modules, Version: c.options.Version, Checks: c.checks(), Metrics: metrics.Handler(c.snapshot),
		Closing: c.closing, Gate: c.security.gate(), Secrets: c.security.ring, Backup: s.backup, Store: c, Audit: c.security.audit,
		Cluster: c.clusterDeps(), Internal: c.internal(), Console: console.Handler(web.Files()), SignIn: signIn, Router: &c.apiRoutes,
		Profiles: http.HandlerFunc(c.serveProfile),
	})))
	return nil
}

// internal is what other processes of the cluster ask beside the API.
func (c *controllerRole) internal() map[string]http.Handler {
	out := map[string]http.Handler{"POST " + writersPath: http.HandlerFunc(c.serveTopicWriters)}
	if c.broker.embedded != nil {
		out["GET "+natsPath] = http.HandlerFunc(c.broker.tunnelNATS)
	}
	if !bloburl.Remote(c.options.blobURL()) {
		c.served = meterblob.New(c.objects.store)
		objects := http.StripPrefix(strings.TrimSuffix(blobsPath, "/"), httpblob.Handler(c.served))
		out["GET "+blobsPath], out["PUT "+blobsPath] = objects, objects
	} else {
		out["GET "+blobsPath] = http.StripPrefix(strings.TrimSuffix(blobsPath, "/"), httpblob.Handler(c.objects.blobs))
	}
	return out
}

// toLeader passes users' calls on to the controller that leads: it alone can
// change the catalog, and knows how jobs do.
func (c *controllerRole) toLeader(here http.Handler) http.Handler {
	if c.raft.client == nil {
		return here
	}
	proxy := rpc.Proxy(&rpcretry.Transport{Next: c.passing(), Target: c.raft.whoLeads, Silent: c.raft.client.pulse().silentFormer(c.raft.leaderURL)})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.raft.Leads() || rpc.Local(r.URL.Path) || c.readsLocally(r) || rpc.Tells(r.URL.Path) && c.raft.diagnosesLocally(r.Context()) {
			here.ServeHTTP(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	})
}

func (c *controllerRole) clusterDeps() *rpc.Cluster {
	return &rpc.Cluster{
		Desk: c.services.desk, Views: c.services.views, Topics: c.services.topics, About: c.aboutCluster, LeaderURL: c.raft.leaderURL, Propose: c.raft.Propose, View: c.raft.View, Leads: c.raft.Leads,
		Node: c.raft.Node, Version: c.options.Version, Now: func() int64 { return c.options.Clock().UnixMicro() }, Log: c.workerLog, Lost: c.services.scheduler.Lost,
	}
}

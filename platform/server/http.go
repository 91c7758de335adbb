package server

import (
	"net/http"
	"strings"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/protocol/console"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/usage"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/store/blob/httpblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
	"github.com/weirstream/weir/web"
)

// serve answers on the one port: gRPC, gRPC-Web, Connect, JSON, metrics, health,
// and what the processes of a cluster say to each other.
func (s *process) serve() error {
	mux := &s.portRoutes
	s.probes(mux)
	if s.hub != nil || s.node != nil {
		mux.HandleFunc("GET "+selfCheckPath, s.answerSelfCheck)
		mux.HandleFunc("GET "+peerProfilePath+"{name...}", s.servePeerProfile)
	}
	if s.hub != nil {
		mux.HandleFunc("GET "+remote.Path, s.exchange)
		mux.HandleFunc("POST "+lookPath, s.answerLook)
		mux.HandleFunc("POST "+answersPath, s.serveAnswers)
		mux.HandleFunc("POST "+shadowPath, s.serveShadow)
		mux.HandleFunc("POST "+queryPath, s.queryHandler())
		mux.HandleFunc("POST "+verifyPath, s.serveVerification)
		mux.HandleFunc("GET "+logPath, s.answerLog)
	}
	switch {
	case s.node != nil:
		signIn, err := s.signIn()
		if err != nil {
			return err
		}
		api := rpc.New(rpc.Deps{
			Node: s.node, Topics: s.topics, Pipelines: s.pipelines, Savepoints: s.savepoints, State: s.state, Queries: s.queries, Views: s.views, Usage: usage.New(s.conn, s.options.Clock), Tables: s.definitions, Trials: s.trials(), Shadows: s.shadows, Verifier: s.verifier, Functions: s.functions, Modules: s.modules, Version: s.options.Version,
			Checks: s.checks(), Metrics: metrics.Handler(s.snapshot), Closing: s.closing, Gate: s.gate(), Secrets: s.ring, Backup: s.backup, Store: s, Audit: s.audit, Cluster: s.clusterDeps(), Internal: s.internal(),
			Console: console.Handler(web.Files()), SignIn: signIn, Router: &s.apiRoutes, Profiles: http.HandlerFunc(s.serveProfile),
		})
		mux.Handle("/", s.toLeader(api))
	case s.options.has(RoleGateway):
		mux.Handle("/", rpc.Proxy(&rpcretry.Transport{Next: s.passing(), Target: func() (string, error) { return s.client.URL(), nil }, Failed: s.client.Failed, Silent: s.pulse().silent}))
		pages := console.Handler(web.Files())
		mux.Handle("GET /{$}", pages)
		mux.Handle("GET "+auth.ConsolePath, pages)
		s.own(mux)
	default:
		s.own(mux)
	}
	handler, err := rpc.AllowOrigins(s.options.CORSOrigins, s.guard().Wrap(rpc.KeepEventSources(rpc.KeepIDs(mux))))
	if err != nil {
		return err
	}
	return s.serveHTTP(handler)
}

// internal is what other processes of the cluster ask beside the API.
func (s *process) internal() map[string]http.Handler {
	out := map[string]http.Handler{"POST " + writersPath: http.HandlerFunc(s.serveTopicWriters)}
	if s.nats != nil {
		out["GET "+natsPath] = http.HandlerFunc(s.tunnelNATS)
	}
	if !bloburl.Remote(s.blobURL()) {
		s.served = meterblob.New(s.store)
		objects := http.StripPrefix(strings.TrimSuffix(blobsPath, "/"), httpblob.Handler(s.served))
		out["GET "+blobsPath], out["PUT "+blobsPath] = objects, objects
	} else {
		out["GET "+blobsPath] = http.StripPrefix(strings.TrimSuffix(blobsPath, "/"), httpblob.Handler(s.blobs))
	}
	return out
}

// own is what a process without a catalog answers by itself.
func (s *process) own(mux *rpc.Router) {
	mux.Handle("GET /metrics", s.toScrapers(metrics.Handler(s.snapshot)))
	mux.HandleFunc("GET "+cluster.HealthPath, func(w http.ResponseWriter, _ *http.Request) {
		cluster.SetLevelHeader(w.Header())
		_, _ = w.Write([]byte("ok\n")) // the caller is gone if it fails
	})
}

// toLeader passes users' calls on to the controller that leads: it alone can
// change the catalog, and knows how jobs do.
func (s *process) toLeader(here http.Handler) http.Handler {
	if s.client == nil {
		return here
	}
	proxy := rpc.Proxy(&rpcretry.Transport{Next: s.passing(), Target: s.whoLeads, Silent: s.pulse().silentFormer(s.leaderURL)})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.node.Leads() || rpc.Local(r.URL.Path) || s.readsLocally(r) || rpc.Tells(r.URL.Path) && s.diagnosesLocally(r.Context()) {
			here.ServeHTTP(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	})
}

func (s *process) clusterDeps() *rpc.Cluster {
	return &rpc.Cluster{
		Desk: s.desk, Views: s.views, Topics: s.topics, About: s.aboutCluster, LeaderURL: s.leaderURL, Propose: s.node.Propose, View: s.node.View, Leads: s.node.Leads,
		Node: s.node, Version: s.options.Version, Now: func() int64 { return s.options.Clock().UnixMicro() }, Log: s.workerLog, Lost: s.controller.Lost,
	}
}

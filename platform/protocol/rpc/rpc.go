// Package rpc answers calls: Connect, gRPC, gRPC-Web and JSON over one handler,
// with health, reflection and metrics beside. It maps errors to codes in one
// place. It must not know how anything is done that a call asks for.
package rpc

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"

	"connectrpc.com/connect"
	"connectrpc.com/grpcreflect"

	"github.com/weirstream/weir/platform/api/grpc/health/v1/healthv1connect"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/service/backup"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/conntest"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/pipelines/components"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/shadow"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/usage"
	"github.com/weirstream/weir/platform/service/verify"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/raftmeta"
)

// Limits of requests. A larger one is refused with resource_exhausted.
const (
	MaxRequestBytes = 16 << 20
	MaxModuleBytes  = 64 << 20 // of an uploaded module with its assets
	moduleSlack     = 1 << 20  // of a request around them
	// minCompressedBytes is from which size answers are compressed: for a small one,
	// such as a function's, making gzip ready costs more than all the rest of the call.
	minCompressedBytes = 4 << 10
)

// Deps is what the handlers call.
type Deps struct {
	Node       *raftmeta.Node
	Topics     *topics.Service
	Pipelines  *components.Components
	Savepoints *savepoints.Service
	State      *statereader.Service
	Queries    *query.Service       // nil: nothing answers SQL
	Tables     *definitions.Service // with Queries
	Views      *views.Service       // with Queries
	ChangeSets *changesets.Service  // commits the changes of Pipelines
	Trials     *conntest.Service    // nil: connectors cannot be tried
	Shadows    *shadow.Service      // nil: shadow runs are not available
	Verifier   *verify.Service      // nil: verification is not available
	Functions  *gateway.Gateway     // nil: nothing answers for functions
	Usage      *usage.Service       // nil: nobody knows what pipelines use
	Modules    *modules.Store
	Version    string
	Gate       *Gate // nil: everybody may everything
	Secrets    *secrets.Ring
	Backup     *backup.Service
	Audit      *audit.Log   // nil: nothing is written down
	Checks     []Check      // of the doctor
	Metrics    http.Handler // nil: no /metrics
	Cluster    *Cluster     // what the processes of a cluster ask
	// Profiles serves auth.ProfilePath, followed by the path value "name". It can be nil.
	Profiles http.Handler
	// Internal are handlers below auth.InternalPath, by path.
	Internal map[string]http.Handler
	Console  http.Handler // nil: no web console
	SignIn   http.Handler // nil: people have tokens, and nothing else
	// Ready says whether calls can be answered; nil: the node is asked whether a leader is known.
	Ready func() error
	// Router receives the routes. It can be nil.
	Router *Router
	// Store can be nil.
	Store Store
	// Closing ends streams when the server goes down; nil: nothing does but their callers.
	Closing <-chan struct{}
}

// services are the names by which health and reflection know ours.
var services = []string{
	weirv1connect.TopicServiceName, weirv1connect.ModuleServiceName, weirv1connect.PipelineServiceName, weirv1connect.ObserveServiceName,
	weirv1connect.SystemServiceName, weirv1connect.TokenServiceName, weirv1connect.SavepointServiceName, weirv1connect.StateServiceName, weirv1connect.SecretServiceName, weirv1connect.BackupServiceName, healthv1connect.HealthName,
}

// New makes the handler of the one HTTP port.
func New(d Deps) http.Handler {
	if d.Ready == nil {
		d.Ready = d.leaderKnown
	}
	d.Gate.writeTo(d.Audit)
	small := []connect.HandlerOption{connect.WithReadMaxBytes(MaxRequestBytes), connect.WithCompressMinBytes(minCompressedBytes), connect.WithInterceptors(refusals{d.Closing}, admitted{}, audited{d.Audit}, scoped{d.Gate}, &credentialFilter{pipelines: d.Pipelines}), connect.WithRecover(recovered)}
	large := append([]connect.HandlerOption{}, small...)
	large[0] = connect.WithReadMaxBytes(MaxModuleBytes + moduleSlack)
	mux := cmp.Or(d.Router, &Router{})
	mux.Handle(weirv1connect.NewTopicServiceHandler(&topicHandler{d.Topics, d.ChangeSets}, small...))
	for _, r := range d.routes() {
		mux.Handle(r.pattern, r.handler)
	}
	mux.Handle(weirv1connect.NewModuleServiceHandler(&moduleHandler{node: d.Node, store: d.Modules, functions: d.Functions, changeSets: d.ChangeSets}, large...))
	mux.Handle(weirv1connect.NewPipelineServiceHandler(&pipelineHandler{d.Pipelines, d.ChangeSets}, small...))
	mux.Handle(weirv1connect.NewObserveServiceHandler(&observeHandler{d.Pipelines}, small...))
	mux.Handle(weirv1connect.NewSavepointServiceHandler(&savepointHandler{d.Savepoints}, small...))
	mux.Handle(weirv1connect.NewStateServiceHandler(&stateHandler{d.State}, small...))
	mux.Handle(weirv1connect.NewSystemServiceHandler(&systemHandler{deps: d}, append(slices.Clip(small), withStrictLimits)...))
	mux.Handle(weirv1connect.NewSecretServiceHandler(&secretHandler{d.Node, d.Secrets, d.ChangeSets}, small...))
	mux.Handle(weirv1connect.NewBackupServiceHandler(&backupHandler{d.Backup}, small...))
	mux.Handle(weirv1connect.NewTokenServiceHandler(&tokenHandler{d.Node, d.Secrets}, small...))
	mux.Handle(healthv1connect.NewHealthHandler(&healthHandler{ready: d.Ready}, append(slices.Clip(small), connect.WithReadMaxBytes(maxHealthBytes))...))
	names := services
	if d.Audit != nil {
		names = append(slices.Clip(names), weirv1connect.AuditServiceName)
		mux.Handle(weirv1connect.NewAuditServiceHandler(&auditHandler{d.Audit, d.Node}, small...))
	}
	if d.Store != nil {
		names = append(slices.Clip(names), weirv1connect.StoreServiceName)
		mux.Handle(weirv1connect.NewStoreServiceHandler(&storeHandler{d.Store}, small...))
	}
	if d.Queries != nil {
		names = append(slices.Clip(names), weirv1connect.QueryServiceName, weirv1connect.ChangeSetServiceName)
		mux.Handle(weirv1connect.NewChangeSetServiceHandler(&changeSetHandler{d.ChangeSets}, small...))
		mux.Handle(weirv1connect.NewQueryServiceHandler(&queryHandler{d.Queries, d.Tables, d.Views}, small...))
	}
	if d.Functions != nil {
		names = append(slices.Clip(names), weirv1connect.FunctionServiceName)
		mux.Handle(weirv1connect.NewFunctionServiceHandler(&functionHandler{d.Functions}, small...))
	}
	if d.Trials != nil {
		names = append(slices.Clip(names), weirv1connect.ConnectorServiceName)
		mux.Handle(weirv1connect.NewConnectorServiceHandler(&connectorHandler{d.Trials}, small...))
	}
	if d.Verifier != nil {
		names = append(slices.Clip(names), weirv1connect.VerifyServiceName)
		mux.Handle(weirv1connect.NewVerifyServiceHandler(&verifyHandler{d.Verifier}, small...))
	}
	if d.Shadows != nil {
		names = append(slices.Clip(names), weirv1connect.ShadowServiceName)
		mux.Handle(weirv1connect.NewShadowServiceHandler(&shadowHandler{d.Shadows}, small...))
	}
	if d.Usage != nil {
		names = append(slices.Clip(names), weirv1connect.UsageServiceName)
		mux.Handle(weirv1connect.NewUsageServiceHandler(&usageHandler{d.Usage, d.Node}, small...))
	}
	if d.Cluster != nil {
		names = append(slices.Clip(names), weirv1connect.WorkerServiceName, weirv1connect.ClusterServiceName)
		mux.Handle(weirv1connect.NewClusterServiceHandler(&clusterHandler{d.Cluster}, large...))
		mux.Handle(weirv1connect.NewWorkerServiceHandler(&workerHandler{d.Cluster}, small...))
	}
	reflector := grpcreflect.NewStaticReflector(names...)
	mux.Handle(grpcreflect.NewHandlerV1(reflector, small[0]))
	mux.Handle(grpcreflect.NewHandlerV1Alpha(reflector, small[0]))
	for path, h := range d.Internal {
		mux.Handle(path, h)
	}
	if d.Profiles != nil {
		mux.Handle("GET "+auth.ProfilePath+"{name...}", d.Profiles)
	}
	if d.Console != nil {
		mux.Handle("GET /{$}", d.Console)
		mux.Handle("GET "+auth.ConsolePath, d.Console)
	}
	if d.SignIn != nil {
		mux.Handle(auth.SignInPath, d.SignIn)
		mux.Handle(auth.SignInPath+"/", d.SignIn)
	}
	if d.Metrics != nil {
		mux.Handle("GET /metrics", d.Metrics)
		mux.HandleFunc("GET "+auth.MetricsAccessPath, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	}
	mux.HandleFunc("GET "+cluster.HealthPath, func(w http.ResponseWriter, _ *http.Request) {
		cluster.SetLevelHeader(w.Header())
		if err := d.Ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ok\n")) // the caller is gone if it fails
	})
	return d.Gate.wrap(mux)
}

func (d *Deps) leaderKnown() error {
	if id, _ := d.Node.Leader(); id == "" {
		return errNoLeader
	}
	return nil
}

// unary makes a Connect handler of a function from request to answer.
func unary[Q, A any](ctx context.Context, r *connect.Request[Q], do func(context.Context, *Q) (*A, error)) (*connect.Response[A], error) {
	a, err := do(ctx, r.Msg)
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(a), nil
}

// received makes a Connect handler of a function that takes messages one by one, until io.EOF.
func received[Q, A any](ctx context.Context, s *connect.ClientStream[Q], do func(context.Context, func() (*Q, error)) (*A, error)) (*connect.Response[A], error) {
	a, err := do(ctx, func() (*Q, error) {
		if s.Receive() {
			return s.Msg(), nil
		}
		if err := s.Err(); err != nil {
			return nil, err
		}
		return nil, io.EOF
	})
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(a), nil
}

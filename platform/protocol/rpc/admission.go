package rpc

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/platform/api/grpc/health/v1/healthv1connect"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxHealthBytes limits the request of a health check, which requires no credentials.
const maxHealthBytes = 1 << 10

// headerTenant tells a forwarding process, which does not verify tokens, whose limits apply to a request. Its value is
// tenantCluster, or tenantNamespace followed by a name.
const (
	headerTenant    = "Weir-Tenant"
	tenantCluster   = "cluster"
	tenantNamespace = "namespace="
)

func parseTenant(text string) admission.Tenant {
	if name, ok := strings.CutPrefix(text, tenantNamespace); ok {
		return admission.Namespace(name)
	}
	if text == tenantCluster {
		return admission.Cluster
	}
	return admission.Unauthenticated
}

func ofService(path, service string) bool {
	return strings.HasPrefix(strings.TrimPrefix(path, "/"), service)
}

// tenantOf returns the tenant of a request that has passed the gate, in the form of headerTenant.
func tenantOf(r *http.Request) string {
	switch p := auth.From(r.Context()); {
	case auth.AccessTo(r.URL.Path).Open():
		return ""
	case ofCluster(p, r.URL.Path):
		return tenantCluster
	case p.Namespace == "" && strings.HasPrefix(r.URL.Path, "/v1/"):
		return tenantNamespace + cmp.Or(namespaceParameter(r), catalog.DefaultNamespace)
	default:
		return tenantNamespace + p.Namespace
	}
}

func ofCluster(p auth.Principal, path string) bool {
	return p.Role == catalog.RoleWorker || ofService(path, weirv1connect.ClusterServiceName)
}

func namespaceParameter(r *http.Request) string {
	if !strings.Contains(r.URL.RawQuery, "namespace") {
		return ""
	}
	return r.URL.Query().Get("namespace")
}

// maxBodyBytes returns the most that the handler of a path holds of a request body. Connect discards the rest.
func maxBodyBytes(path string) int64 {
	switch {
	case ofService(path, weirv1connect.ModuleServiceName), ofService(path, weirv1connect.ClusterServiceName):
		return MaxModuleBytes + moduleSlack
	case ofService(path, healthv1connect.HealthName):
		return maxHealthBytes
	}
	return MaxRequestBytes
}

// admitClients applies the limits of their tenants to requests that have passed the gate.
func admitClients(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, auth.InternalPath) {
			admission.Exempt(r)
			next.ServeHTTP(w, r)
			return
		}
		tenant := tenantOf(r)
		if r.Header.Get(forwarded) != "" {
			w.Header().Set(headerTenant, tenant)
		}
		if admission.Admit(r, parseTenant(tenant)) == nil {
			admission.HoldBody(r, maxBodyBytes(r.URL.Path))
			next.ServeHTTP(w, r)
		}
	})
}

// RejectClient responds to a request that has exceeded a limit of package admission, in the protocol of the request.
func RejectClient(w http.ResponseWriter, r *http.Request, err error) {
	KeepEventSources(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !errors.Is(err, admission.ErrStalled) {
			w.Header().Set("Retry-After", "1")
		}
		if r.Method != http.MethodPost || strings.HasPrefix(r.URL.Path, "/v1/") || !errorWriter.IsSupported(r) {
			refusePage(w, err)
		} else {
			_ = errorWriter.Write(w, r, wire(err)) // the caller is gone if it fails
		}
	})).ServeHTTP(w, r)
}

// admitted completes the admission of Connect calls, whose namespace is in the request message.
type admitted struct{}

func assignNamespace(ctx context.Context, procedure string, message any) error {
	m, ok := message.(namespaced)
	if p := auth.From(ctx); !ok || p.Namespace != "" || ofCluster(p, procedure) {
		return nil
	}
	return admission.FromContext(ctx).Assign(admission.Namespace(cmp.Or(m.GetNamespace(), catalog.DefaultNamespace)))
}

// WrapUnary implements connect.Interceptor.
func (admitted) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		if err := assignNamespace(ctx, r.Spec().Procedure, r.Any()); err != nil {
			return nil, err
		}
		return next(ctx, r)
	}
}

// WrapStreamingClient implements connect.Interceptor.
func (admitted) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// WrapStreamingHandler implements connect.Interceptor.
func (admitted) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) error {
		return next(ctx, &admittedStream{StreamingHandlerConn: conn, ctx: ctx})
	}
}

type admittedStream struct {
	connect.StreamingHandlerConn
	ctx      context.Context
	received bool
}

// Receive implements connect.StreamingHandlerConn.
func (s *admittedStream) Receive(m any) error {
	if s.Spec().StreamType&connect.StreamTypeClient != 0 {
		admission.ReleaseBody(s.ctx)
	}
	if err := s.StreamingHandlerConn.Receive(m); err != nil || s.received {
		return err
	}
	s.received = true
	return assignNamespace(s.ctx, s.Spec().Procedure, m)
}

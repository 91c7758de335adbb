package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/emptypb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// routeScopes lists every pattern of the HTTP port by the tokens that it admits. "public" routes require no token, and
// "service" routes are checked for each of their procedures.
var routeScopes = map[string][]string{
	"publish":      {"POST /v1/topics/{topic}", "POST /v1/topics/{topic}/batch"},
	"read session": {"GET /v1/views/{view}/rows", "GET /v1/views/{view}/changes"},
	"read":         {"POST /v1/sessions"},
	"call": {
		"PUT /v1/functions/{ns}/{name}/{id...}", "POST /v1/functions/{ns}/{name}/{id...}", "GET /v1/workflows/{ns}/{name}/{id}",
		"POST /v1/workflows/{ns}/{name}/{id}/start", "POST /v1/workflows/{ns}/{name}/{id}/signal",
	},
	"none": {
		"GET /v1/topics/{topic}/records", "POST /v1/sql", "GET /v1/views", "POST /v1/workflows/{ns}/{name}/{id}/cancel",
		"POST /v1/webhooks/{token}", "POST /v1/sessions/oidc/{token}", "GET /metrics", "GET /metrics/access", "GET /debug/pprof/{name...}",
		"GET /weir.internal/nats", "GET /weir.internal/blobs/", "PUT /weir.internal/blobs/", "GET /weir.internal/exchange",
		"GET /weir.internal/doctor", "GET /weir.internal/log", "GET /weir.internal/pprof/{name...}", "POST /weir.internal/look",
		"POST /weir.internal/answers", "POST /weir.internal/query", "POST /weir.internal/shadow", "POST /weir.internal/verify", "POST /weir.internal/writers",
		"/grpc.reflection.v1.ServerReflection/", "/grpc.reflection.v1alpha.ServerReflection/",
	},
	"public": {"/", "GET /{$}", "GET /console/", "/login", "/login/", "GET /livez", "GET /readyz", "GET /healthz", "GET /v1/openapi.json", "/grpc.health.v1.Health/"},
	"service": {
		"/weir.v1.AuditService/", "/weir.v1.BackupService/", "/weir.v1.ChangeSetService/", "/weir.v1.ClusterService/", "/weir.v1.ConnectorService/", "/weir.v1.FunctionService/",
		"/weir.v1.ModuleService/", "/weir.v1.ObserveService/", "/weir.v1.PipelineService/", "/weir.v1.QueryService/", "/weir.v1.SavepointService/",
		"/weir.v1.SecretService/", "/weir.v1.ShadowService/", "/weir.v1.StateService/", "/weir.v1.StoreService/", "/weir.v1.SystemService/",
		"/weir.v1.TokenService/", "/weir.v1.TopicService/", "/weir.v1.UsageService/", "/weir.v1.VerifyService/", "/weir.v1.WorkerService/",
	},
}

// procedureScopes lists the procedures that admit applications. Every other procedure must reject them.
var procedureScopes = map[string]string{
	"TopicService/GetTopic": "publish", "TopicService/Publish": "publish", "TopicService/PublishFrames": "publish",
	"QueryService/LookupView": "read session", "QueryService/SubscribeView": "read session",
	"FunctionService/Send": "call", "FunctionService/Call": "call", "FunctionService/GetWorkflow": "call",
	"FunctionService/StartWorkflow": "call", "FunctionService/SignalWorkflow": "call",
}

// scopeProbe is a request with one token, for an object that does not exist.
type scopeProbe struct{ kind, token, namespace, object string }

func (p scopeProbe) admittedBy(kinds string) bool {
	return slices.Contains(strings.Fields(kinds), p.kind) && p.namespace == "default" && p.object == "own"
}

func TestEveryRouteEnforcesScopes(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	own, types := []string{"own"}, []string{"own/own"}
	parent := s.token(&weirv1.TokenScope{Publish: own, Read: []string{"own", "other"}, Call: types}).GetBearer()
	tokens := map[string]string{
		"publish": s.token(&weirv1.TokenScope{Publish: own}).GetBearer(),
		"read":    s.token(&weirv1.TokenScope{Read: own}).GetBearer(),
		"call":    s.token(&weirv1.TokenScope{Call: types}).GetBearer(),
		"session": s.session(parent, `{"views":["own"],"bind":{"k":1}}`),
	}
	listed := map[string]string{}
	for kinds, patterns := range routeScopes {
		for _, pattern := range patterns {
			listed[pattern] = kinds
		}
	}
	var probes []scopeProbe
	for kind, token := range tokens {
		probes = append(probes, scopeProbe{kind, token, "default", "own"}, scopeProbe{kind, token, "default", "other"}, scopeProbe{kind, token, "other", "own"})
		_, err := pgconn.Connect(s.ctx, "postgres://app:"+token+"@"+s.PostgresAddress()+"/default?sslmode=disable")
		if rejected := (*pgconn.PgError)(nil); !errors.As(err, &rejected) || !strings.Contains(rejected.Message, "cannot use") {
			t.Errorf("the PostgreSQL port with a %s token: %v", kind, err)
		}
	}
	for _, pattern := range s.routePatterns() {
		switch kinds := listed[pattern]; kinds {
		case "":
			t.Errorf("add the route %q to routeScopes", pattern)
		case "public":
		case "service":
			s.probeService(strings.Trim(pattern, "/"), probes)
		default:
			s.probeRoute(pattern, kinds, probes)
		}
	}
	s.expect(403, tokens["call"], "POST /weir.v1.FunctionService/Send", `{"messages":[{"type":"own/own"},{"type":"own/other"}]}`)
	s.expect(403, tokens["publish"], "POST /v1/topics/own%2Fbatch", "")
	s.expect(403, parent, "POST /v1/topics/own/future", "")
	s.send(tokens["session"], "POST /login/end", "") // must not revoke the parent
	s.session(parent, `{"bind":{"k":1}}`)
}

var wildcard = regexp.MustCompile(`\{[^}]*\}`)

func (s *secured) probeRoute(pattern, kinds string, probes []scopeProbe) {
	if strings.HasPrefix(pattern, "/") {
		pattern = "POST " + pattern + "ServerReflectionInfo"
	}
	for _, p := range probes {
		line := wildcard.ReplaceAllString(pattern, p.object) + "?namespace=" + p.namespace
		status, body := s.send(p.token, line, `{"views":["`+p.object+`"],"bind":{"k":1}}`)
		if rejected := slices.Contains([]int{401, 403, 429}, status); rejected == p.admittedBy(kinds) {
			s.t.Errorf("%s with a %s token: %d %s", line, p.kind, status, body)
		}
	}
}

func (s *secured) probeService(name string, probes []scopeProbe) {
	var h2c http.Protocols
	h2c.SetUnencryptedHTTP2(true)
	transport := &http.Client{Transport: &http.Transport{Protocols: &h2c}}
	defer transport.CloseIdleConnections()
	service, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(name))
	s.check(err)
	methods := service.(protoreflect.ServiceDescriptor).Methods()
	for i := range methods.Len() {
		procedure := fmt.Sprintf("%s/%s", service.Name(), methods.Get(i).Name())
		for protocol, option := range map[string]connect.ClientOption{"Connect": connect.WithClientOptions(), "gRPC": connect.WithGRPC(), "gRPC-Web": connect.WithGRPCWeb()} {
			client := connect.NewClient[dynamicpb.Message, emptypb.Empty](transport, s.URL()+"/weir.v1."+procedure, option)
			for _, p := range probes {
				err := p.call(s.ctx, client, methods.Get(i))
				if rejected := connect.CodeOf(err) == connect.CodePermissionDenied; rejected == p.admittedBy(procedureScopes[procedure]) {
					s.t.Errorf("%s over %s with a %s token, for %s.%s: %v", procedure, protocol, p.kind, p.namespace, p.object, err)
				}
			}
		}
	}
}

func (p scopeProbe) call(ctx context.Context, client *connect.Client[dynamicpb.Message, emptypb.Empty], method protoreflect.MethodDescriptor) error {
	const fields = `{"namespace":%q,"name":%[2]q,"topic":%[2]q,"view":%[2]q,"type":%[3]q,"message":{"type":%[3]q},"messages":[{"type":%[3]q}]}`
	r := connect.NewRequest(dynamicpb.NewMessage(method.Input()))
	r.Header().Set("Authorization", "Bearer "+p.token)
	// In other requests, fields with these names can have other types.
	_ = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(fmt.Appendf(nil, fields, p.namespace, p.object, "own/"+p.object), r.Msg)
	if !method.IsStreamingServer() && !method.IsStreamingClient() {
		_, err := client.CallUnary(ctx, r)
		return err
	}
	stream, err := client.CallServerStream(ctx, r)
	if err != nil {
		return err
	}
	defer stream.Close()
	stream.Receive()
	return stream.Err()
}

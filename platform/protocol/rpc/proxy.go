package rpc

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"strings"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/platform/api/grpc/health/v1/healthv1connect"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/base/rpcretry"
)

// forwarded marks a call that came through another process, so that two of
// them never pass it back and forth.
const forwarded = "Weir-Forwarded"

// Local tells whether a path is answered by the process that is asked, whoever
// leads: its health, its metrics, what it wrote down, what other processes say to
// it, and the console's files.
func Local(path string) bool {
	if path == "/" {
		return true
	}
	for _, p := range []string{"/metrics", "/healthz", "/" + healthv1connect.HealthName + "/", "/" + weirv1connect.ClusterServiceName + "/", "/" + weirv1connect.AuditServiceName + "/", auth.InternalPath, auth.ConsolePath, auth.ProfilePath, "/grpc.reflection."} {
		if strings.HasPrefix(path, p) {
			return true
		}
	}
	return false
}

// Tells is what any controller can answer while none leads, and somebody wants to know why.
func Tells(path string) bool {
	return path == weirv1connect.SystemServiceDoctorProcedure || path == weirv1connect.WorkerServiceListControllersProcedure
}

// settles are calls that change something and say how it is to be, not what is to be done:
// a second one finds it so. Those that make, delete, send or count are not among them.
var settles = map[string]bool{
	weirv1connect.PipelineServiceApplyPipelineProcedure:    true,
	weirv1connect.PipelineServiceStopPipelineProcedure:     true,
	weirv1connect.PipelineServiceRescalePipelineProcedure:  true,
	weirv1connect.ModuleServicePushModuleProcedure:         true,
	weirv1connect.TopicServiceUpdateTopicProcedure:         true,
	weirv1connect.SecretServiceSetSecretProcedure:          true,
	weirv1connect.SystemServiceSetNamespaceLimitsProcedure: true,
	weirv1connect.WorkerServiceDrainWorkerProcedure:        true,
}

// Proxy passes calls of any of the API's protocols on, by a way whose transport speaks
// HTTP/2. A call that a change of leader cuts off is repeated where that does nothing twice.
func Proxy(way *rpcretry.Transport) http.Handler {
	writer := connect.NewErrorWriter()
	refuse := func(w http.ResponseWriter, r *http.Request, err error) {
		if errors.Is(err, rpcretry.ErrNowhere) || rpcretry.NotSent(err) {
			w.Header().Set(rpcretry.Header, "1")
		}
		if untrusted := (*tls.CertificateVerificationError)(nil); errors.As(err, &untrusted) { // the call was not sent
			err = problem.Hint(fmt.Errorf("cannot forward the request to the leader: %w", untrusted), "start the controllers with --tls-ca FILE, where FILE contains the cluster's CA certificate; for details, run: weir doctor")
		}
		refusal := connect.NewError(connect.CodeUnavailable, err)
		switch hint, ok := problem.HintOf(err); {
		case errors.Is(err, rpcretry.ErrCut):
			attach(refusal, &weirv1.Problem{Message: err.Error(), Hint: "check the current state with the list or status command, and repeat the request if necessary"})
		case errors.Is(err, rpcretry.ErrNowhere):
			attach(refusal, &weirv1.Problem{Message: err.Error(), Hint: "a majority of the controllers must be running; run weir doctor for details. If a majority is permanently lost, see weir " +
				"controller recover --help"})
		case ok:
			attach(refusal, &weirv1.Problem{Message: err.Error(), Hint: hint})
		}
		if writer.IsSupported(r) {
			_ = writer.Write(w, r, refusal) // the caller is gone if it fails
			return
		}
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
	way.Twice = func(r *http.Request) bool {
		if r.URL.Path == weirv1connect.QueryServiceRunProcedure || r.URL.Path == auth.SQLPath {
			return false // the query may be the reason why the leader failed
		}
		return r.Method == http.MethodGet || auth.TraceOf(r.URL.Path) == auth.TraceNone || settles[r.URL.Path]
	}
	callers := &callerTenants{}
	proxy := &httputil.ReverseProxy{
		Transport: way, FlushInterval: -1, ErrorHandler: refuse, ModifyResponse: callers.learn,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.Host = "" // that of the URL, which the way fills in
			p.SetXForwarded()
			p.Out.Header.Del("Origin") // the Guard has checked it against this process's host name
			MarkForwarded(p.Out.Header, FromOwner(p.In.Context()))
		},
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(forwarded) != "" {
			refuse(w, r, rpcretry.ErrNowhere) // whoever sent it here believed that this process leads
			return
		}
		callers.forward(w, r, proxy)
	})
}

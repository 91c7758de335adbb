package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/http/pprof"
	"net/url"
	runtimepprof "runtime/pprof"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/wasmhost/profile"
)

const (
	// peerProfilePath is where a process serves its profiles to controllers.
	peerProfilePath = auth.InternalPath + "pprof/"
	// maxProfileSeconds limits how long one request occupies the CPU profiler or the tracer.
	maxProfileSeconds = 600
	// defaultProfileSeconds is that of net/http/pprof.
	defaultProfileSeconds = 30
)

// serveProfile serves a profile of this controller, or of the process that the request names.
func (c *controllerRole) serveProfile(w http.ResponseWriter, r *http.Request) {
	id := r.URL.Query().Get("process")
	if id == "" {
		writeProfile(w, r, c.worker.profileFunctions)
		return
	}
	target, err := url.Parse(c.raft.processURL(id))
	if err != nil || target.Host == "" {
		http.Error(w, fmt.Sprintf("controller or worker %q not found", id), http.StatusNotFound)
		return
	}
	client := c.toWorkers()
	defer client.CloseIdleConnections()
	proxy := httputil.ReverseProxy{
		Transport: client.Transport,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Path, p.Out.URL.RawPath = peerProfilePath+url.PathEscape(r.PathValue("name")), ""
			p.SetURL(target)
			p.Out.Header = http.Header{"Authorization": {c.raft.exchangeKey()}}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, fmt.Sprintf("cannot reach %s: %v", id, err), http.StatusBadGateway)
		},
	}
	proxy.ServeHTTP(w, r)
}

// processURL returns the address of a worker or controller, or "" if the ID is unknown.
func (rn *raftNode) processURL(id string) string {
	view := rn.View()
	if worker, ok := view.WorkerNamed(id); ok {
		return worker.Address
	}
	if node, ok := view.Node(id); ok {
		return node.HTTPAddress
	}
	return ""
}

// functionProfiler returns the CPU profile of the users' functions in this process.
type functionProfiler func(context.Context, time.Duration) (*profile.Profile, error)

func peerProfileHandler(access clusterAccess, functions functionProfiler) http.HandlerFunc {
	serve := requireClusterKey(access, func(w http.ResponseWriter, r *http.Request) { writeProfile(w, r, functions) })
	return func(w http.ResponseWriter, r *http.Request) {
		if access.exchangeKey() == "" {
			http.Error(w, "this process has not joined a cluster", http.StatusServiceUnavailable)
			return
		}
		serve(w, r)
	}
}

// writeProfile serves the handlers of net/http/pprof, except for the command line, which can contain credentials.
func writeProfile(w http.ResponseWriter, r *http.Request, functions functionProfiler) {
	seconds := defaultProfileSeconds
	if text := r.FormValue("seconds"); text != "" {
		var err error
		if seconds, err = strconv.Atoi(text); err != nil || seconds < 1 || seconds > maxProfileSeconds {
			http.Error(w, fmt.Sprintf("invalid duration %q: expected 1 to %d seconds", text, maxProfileSeconds), http.StatusBadRequest)
			return
		}
	}
	switch name := r.PathValue("name"); name {
	case "":
		writeProfileIndex(w, r.FormValue("process"))
	case "profile":
		pprof.Profile(w, r)
	case "functions":
		writeFunctionProfile(w, r, functions, time.Duration(seconds)*time.Second)
	case "trace":
		pprof.Trace(w, r)
	default:
		pprof.Handler(name).ServeHTTP(w, r)
	}
}

func writeFunctionProfile(w http.ResponseWriter, r *http.Request, functions functionProfiler, d time.Duration) {
	measured, err := functions(r.Context(), d)
	if err != nil {
		http.Error(w, "cannot profile the functions: "+err.Error(), http.StatusConflict)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_ = measured.WritePprof(w) // fails only if the client has disconnected
}

// writeProfileIndex replaces pprof.Index, whose links would lose the process.
func writeProfileIndex(w http.ResponseWriter, process string) {
	names := []string{"profile", "functions", "trace"}
	for _, p := range runtimepprof.Profiles() {
		names = append(names, url.QueryEscape(p.Name()))
	}
	page := []byte("<!doctype html>\n<title>Profiles</title>\n")
	for _, name := range names {
		page = fmt.Appendf(page, "<p><a href='%s?debug=1&amp;process=%s'>%[1]s</a>\n", name, url.QueryEscape(process))
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(page) // fails only if the client has disconnected
}

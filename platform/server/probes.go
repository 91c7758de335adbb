package server

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/weirstream/weir/platform/protocol/rpc"
)

// The liveness and readiness paths for orchestrators such as Kubernetes. The older /healthz combines both checks, but a
// process that is waiting for a leader must not be restarted for that reason.
const (
	livePath  = "/livez"
	readyPath = "/readyz"
)

var (
	errEnding    = errors.New("shutting down")
	errNotJoined = errors.New("this worker has not joined the cluster yet")
	errNoLeader  = errors.New("the cluster has no leader")
)

func (p *process) probes(mux *rpc.Router) {
	say := func(w http.ResponseWriter, err error) {
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ok\n")) // the caller is gone if it fails
	}
	mux.HandleFunc("GET "+livePath, func(w http.ResponseWriter, _ *http.Request) { say(w, nil) })
	mux.HandleFunc("GET "+readyPath, func(w http.ResponseWriter, _ *http.Request) { say(w, p.ready()) })
}

// ready returns an error unless the process is ready to do its work.
func (p *process) ready() error {
	select {
	case <-p.closing:
		return errEnding
	default:
	}
	return cmp.Or(p.worker.ready(), p.role.ready())
}

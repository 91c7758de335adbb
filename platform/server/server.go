package server

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/base/metrics"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// process implements Server. Its parts form layers, and each refers only to those below it:
//
//	process
//	  controllerRole, dedicatedWorker or gatewayRole   answers requests on the port
//	    workerRole                                     runs the tasks of pipelines
//	      executor                                     creates connectors, operators and state
//	        natsClient, objectStore                    store data
//	          node                                     is common to all processes
//
// Two interfaces hide the roles from each other: localWorker is the worker of this process, if there is one, and
// clusterAccess is the catalog, wherever it is.
type process struct {
	*node
	role            role
	worker          localWorker
	postgresAddress string
}

// role is the part of a process that determines what its port serves. A process with the controller role has a
// controllerRole, any other worker a dedicatedWorker, and a process that is only a gateway a gatewayRole.
type role interface {
	addRoutes(*rpc.Router) error
	// ready returns an error unless the role can answer requests.
	ready() error
	snapshot() metrics.Snapshot
	natsURL() string
}

// launch is Start with the concrete type.
func launch(ctx context.Context, o Options) (*process, error) {
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	p := &process{node: n, worker: noWorker{}}
	if err := p.start(ctx); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// URL implements Server.
func (p *process) URL() string {
	if p.tls != nil {
		return "https://" + p.listener.Addr().String()
	}
	return "http://" + p.listener.Addr().String()
}

// NATSURL implements Server.
func (p *process) NATSURL() string { return p.role.natsURL() }

// PostgresAddress implements Server.
func (p *process) PostgresAddress() string { return p.postgresAddress }

// WorkerID implements Server.
func (p *process) WorkerID() string { return p.options.WorkerID }

// Leaves implements Server.
func (p *process) Leaves() bool { return p.options.has(RoleWorker) && !p.options.has(RoleController) }

// Drain implements Server.
func (p *process) Drain(timeout time.Duration, abandon <-chan struct{}, report func(jobs int)) error {
	return p.worker.drain(timeout, abandon, report)
}

// Close implements Server.
func (p *process) Close() error { return p.shutdown.run() }

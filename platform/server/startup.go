package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/protocol/rpc"
)

const startLimit = 30 * time.Second

// start opens the parts of the process, each of which registers its own shutdown. The context running lasts until the
// background tasks are stopped.
func (p *process) start(ctx context.Context) error {
	if err := p.claim(); err != nil {
		return err
	}
	if err := p.options.requireCatalog(); err != nil {
		return err
	}
	if err := p.openBudget(); err != nil {
		return err
	}
	if err := p.listen(); err != nil { // a port that is in use is reported before any data is written
		return err
	}
	if err := p.createLocalToken(); err != nil {
		return err
	}
	running, stop := context.WithCancel(context.Background())
	p.shutdown.do(stepBackgroundTasks, func() {
		stop()
		p.tasks.Wait()
	})
	switch {
	case p.options.has(RoleController):
		return p.startController(ctx, running)
	case p.options.has(RoleWorker):
		return p.startDedicatedWorker(ctx, running)
	}
	return p.startGateway(running)
}

func (p *process) startController(parent, running context.Context) (err error) {
	c := newController(p.node)
	p.role = c
	if err := c.open(parent); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(parent, startLimit)
	defer cancel()
	if err := p.traceRecords(); err != nil {
		return err
	}
	if err := c.exec.start(running); err != nil { // a controller can run ad hoc queries
		return err
	}
	if err := c.createServices(); err != nil {
		return err
	}
	if p.options.has(RoleWorker) {
		p.worker = newWorker(c.exec)
		c.worker = p.worker
	}
	if err := c.start(ctx, running); err != nil {
		return err
	}
	p.keepTLS(running)
	c.security.keepAudit(running)
	if err := p.serve(); err != nil {
		return err
	}
	if p.postgresAddress, err = c.servePostgres(); err != nil || !p.options.has(RoleWorker) {
		return err
	}
	joining, cancelJoin := context.WithTimeout(parent, startLimit) // unavailable topics may have used up the first timeout
	defer cancelJoin()
	c.security.awaitCredentials(joining)
	return p.worker.join(joining, running)
}

func (p *process) startDedicatedWorker(parent, running context.Context) error {
	client, err := p.dialControllers()
	if err != nil {
		return err
	}
	d := &dedicatedWorker{node: p.node, cluster: &remoteCluster{controllerClient: client}}
	p.role = d
	exec, err := d.open(parent)
	if err != nil {
		return err
	}
	if err := p.traceRecords(); err != nil {
		return err
	}
	if err := exec.start(running); err != nil {
		return err
	}
	d.worker = newWorker(exec)
	p.worker, p.pipelineLines = d.worker, d.worker.sendLine
	p.keepTLS(running)
	if err := p.serve(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(parent, startLimit)
	defer cancel()
	return p.worker.join(ctx, running)
}

func (p *process) startGateway(running context.Context) error {
	client, err := p.dialControllers()
	if err != nil {
		return err
	}
	p.role = &gatewayRole{node: p.node, client: client}
	if err := p.traceRecords(); err != nil {
		return err
	}
	p.keepTLS(running)
	return p.serve()
}

// serve answers requests on the HTTP port, and pushes metrics. It precedes the registration of the worker, because other
// processes may require a response before they respond.
func (p *process) serve() error {
	mux := &p.portRoutes
	p.probes(mux)
	p.worker.addRoutes(mux)
	if err := p.role.addRoutes(mux); err != nil {
		return err
	}
	handler, err := rpc.AllowOrigins(p.options.CORSOrigins, p.guard().Wrap(rpc.KeepEventSources(rpc.KeepIDs(mux))))
	if err != nil {
		return err
	}
	if err := p.serveHTTP(handler); err != nil {
		return err
	}
	return p.pushMetrics(p.role.snapshot)
}

// concurrently calls the functions concurrently, and joins their errors.
func concurrently(steps ...func() error) error {
	var all sync.WaitGroup
	errs := make([]error, len(steps))
	for i, step := range steps {
		all.Go(func() { errs[i] = step() })
	}
	all.Wait()
	return errors.Join(errs...)
}

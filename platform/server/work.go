package server

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"connectrpc.com/connect"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/procstats"
	"github.com/weirstream/weir/platform/control/agent"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// farExchange is the exchange with other workers over the network.
type farExchange struct {
	hub     *remote.Hub
	options remote.Options
	trust   *tlsfiles.Keeper // nil without TLS
}

// Open implements worker.Exchange.
func (x farExchange) Open(a remote.Attempt, inlets map[remote.Channel]remote.Inlet, failed func(error)) func() {
	return x.hub.Open(a, inlets, failed)
}

// Dial implements worker.Exchange.
func (x farExchange) Dial(ctx context.Context, to worker.Peer, a remote.Attempt) (worker.Link, error) {
	options := x.options
	if x.trust != nil {
		options.TLS = func() *tls.Config { return x.trust.PeerConfig(hostOf(to.Address), "http/1.1") }
	}
	l, err := remote.NewDialer(options).Dial(ctx, to.Address, to.Epoch, a)
	if err != nil {
		return nil, err
	}
	return farLink{l}, nil
}

type farLink struct{ *remote.Link }

// Channel implements worker.Link.
func (l farLink) Channel(c remote.Channel, s *schema.Schema) runtime.Sender {
	return l.Link.Channel(c, s)
}

// exchangeOptions is how this process exchanges records with other workers.
func (s *process) exchangeOptions() remote.Options {
	return remote.Options{Log: s.log(), Self: func() uint64 { return s.session.Epoch() }, Authorization: s.exchangeKey}
}

// exchangeKey is the header that workers show to each other.
func (s *process) exchangeKey() string {
	key := s.about.ExchangeKey
	if s.node != nil {
		key = s.node.View().Settings.ExchangeKey
	}
	if key == "" {
		return ""
	}
	return auth.Bearer(key)
}

// exchange takes connections of other workers, of this cluster only.
func (s *process) exchange(w http.ResponseWriter, r *http.Request) {
	if s.ofCluster(w, r) {
		s.hub.ServeHTTP(w, r)
	}
}

// ofCluster refuses callers that do not show the cluster's key.
func (s *process) ofCluster(w http.ResponseWriter, r *http.Request) bool {
	key := s.exchangeKey()
	// A follower of a new cluster can listen before the key exists.
	if key == "" && !rpc.FromOwner(r.Context()) || key != "" && subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(key)) != 1 {
		http.Error(w, "this worker exchanges records only with processes in its own cluster", http.StatusForbidden)
		return false
	}
	admission.Exempt(r)
	return true
}

// engage makes the worker's parts, before the port opens by which others reach them.
func (s *process) engage() {
	o := agent.Options{WorkerID: s.options.WorkerID, Blobs: s.blobs, Manifests: &s.manifests, Log: s.log(), Quotas: &s.quotas, Memory: s.memory, Reachable: s.conn.FlushWithContext, Admit: s.admitOutput}
	if s.cache != nil {
		o.Damaged = s.cache.Forget // the store may have it whole
		o.Warm, o.CacheBytes = s.cache.Warm, s.cache.MaxBytes
	}
	s.agent = agent.New(o)
	s.session = cluster.NewSession(cluster.SessionOptions{
		Leader: s.leader(), Host: s.agent, Vitals: procstats.NewMeter().Read, Log: s.log(),
		Joining: cluster.Joining{ID: s.options.WorkerID, Address: s.advertised(), Node: machine(), Slots: s.options.Slots, Version: s.options.Version},
	})
	s.usage = s.meterUsage()
	exchange := s.exchangeOptions()
	s.hub = remote.NewHub(exchange)
	s.agent.Connect(worker.New(worker.Options{
		ID: s.options.WorkerID, Log: s.log(), Blobs: s.blobs, Clock: s.options.Clock,
		Ended:       func(pipeline string, tasks []*runtime.Task) { s.usage.Ended(readings(pipeline, tasks)) },
		NewOperator: s.newOperator, NewState: s.newState, Reporter: discreet{s.agent, s.hidden},
		EagerBytes: s.options.EagerBytes, Spare: procstats.HasSpareMemory, Exchange: farExchange{s.hub, exchange, s.trust},
		BucketInterval: s.checkpointInterval(), Tracer: s.tracer, Spans: registry.Spans(), OpenAccount: s.pipelineAccount, SpillDir: s.spillDir(),
	}), s.session)
}

// work enters the worker into the cluster and lets it take tasks.
func (s *process) work(ctx, running context.Context) error {
	if _, err := s.session.Join(ctx); err != nil {
		if s.options.Token != "" && connect.CodeOf(err) == connect.CodeUnauthenticated {
			err = fmt.Errorf("%w; check --token and WEIR_TOKEN, which a server uses too", err)
		}
		return fmt.Errorf("cannot join as worker %s: %w", s.options.WorkerID, err)
	}
	s.tasks.Go(func() { s.usage.Run(running) })
	s.tasks.Go(func() {
		if err := s.session.Run(running); err != nil && !errors.Is(err, context.Canceled) {
			s.fail(err)
		}
	})
	return nil
}

// Leaves tells whether this process should drain before it ends: it has tasks, and the
// cluster goes on without it.
func (s *process) Leaves() bool { return s.agent != nil && s.node == nil }

// Drain leaves the cluster in order: it asks that the tasks go elsewhere and
// waits, at most for patience or until abandon closes, until none is here.
func (s *process) Drain(patience time.Duration, abandon <-chan struct{}, say func(jobs int)) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		select {
		case <-abandon:
			cancel()
		case <-stop:
		}
	}()
	leader, epoch := s.leader(), s.session.Epoch()
	tick := time.NewTicker(drainPoll)
	defer tick.Stop()
	told := 0
	for calm := 0; calm < drainCalm; {
		// What was given to it may not have come yet.
		jobs, err := leader.Drain(ctx, epoch)
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("cannot drain worker %s: %w", s.options.WorkerID, err)
		}
		jobs = max(jobs, len(s.agent.Numbers()))
		if calm++; jobs > 0 {
			calm = 0
		}
		if jobs > 0 && jobs != told {
			told = jobs
			say(jobs)
		}
		select {
		case <-tick.C:
			continue
		case <-ctx.Done():
			s.log().Warn("the worker stopped before all of its tasks were moved; the affected jobs will restart from their last checkpoint", "jobs", jobs)
		}
		break
	}
	last, done := context.WithTimeout(context.Background(), leaveLimit)
	defer done()
	if err := leader.Leave(last, epoch, "the worker left the cluster"); err != nil && !errors.Is(err, cluster.ErrUnknownWorker) {
		return fmt.Errorf("cannot leave the cluster: %w", err)
	}
	return nil
}

// Times of leaving.
const (
	drainPoll  = 100 * time.Millisecond
	drainCalm  = 3 // looks in a row that find no job: one may be placed as the first of them is taken
	leaveLimit = 2 * time.Second
)

// WorkerID is the worker's name in the cluster.
func (s *process) WorkerID() string { return s.options.WorkerID }

// leader is whom the worker reports to.
func (s *process) leader() cluster.Leader {
	if s.client == nil {
		return s.desk // this process is the only controller
	}
	return s.client
}

// machine names the host, so that tasks return to where their files are.
func machine() string {
	name, err := os.Hostname()
	if err != nil {
		return ""
	}
	return name
}

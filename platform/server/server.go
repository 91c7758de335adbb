package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/control/agent"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/control/storeowner"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/backup"
	"github.com/weirstream/weir/platform/service/definitions"
	"github.com/weirstream/weir/platform/service/gateway"
	"github.com/weirstream/weir/platform/service/pipelines/components"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/savepoints"
	"github.com/weirstream/weir/platform/service/shadow"
	"github.com/weirstream/weir/platform/service/statereader"
	"github.com/weirstream/weir/platform/service/topicprogress"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/service/usage"
	"github.com/weirstream/weir/platform/service/verify"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/platform/service/workflows"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/cacheblob"
	"github.com/weirstream/weir/platform/store/blob/fileblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
	"github.com/weirstream/weir/platform/store/blob/tierblob"
	"github.com/weirstream/weir/platform/store/blob/wal"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state/backends"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/wasmhost"
)

const (
	startLimit    = 30 * time.Second
	shutdownLimit = 10 * time.Second
)

// process is a Server. What its roles do not need is nil.
type process struct {
	options         Options
	audit           *audit.Log    // of a controller
	ring            *secrets.Ring // of a controller
	hidden          *secrets.Redactor
	reaches         reaches
	answers         answerlog.Log
	verifier        *verify.Service   // of a controller
	shadows         *shadow.Service   // of a controller
	gated           bool              // whether every caller needs a token
	localToken      string            // identifies the owner; empty with --auth on or off
	nats            *embednats.Server // nil with an existing NATS
	conn            *nats.Conn
	fullDisks       fullDisks
	topicThrottle   *sink.Throttle // nil without an embedded NATS
	logDisk         *embednats.Disk
	served          *meterblob.Store // of a controller: the store as others use it through its port; nil: they need not
	store           *meterblob.Store // where objects are
	remoteBlobs     bool
	blobFiles       *fileblob.Store    // nil unless the store is a directory
	blobWAL         *wal.Log           // nil unless this process writes it
	bucket          *bucket.Store      // the same; nil: it is none
	cache           *cacheblob.Store   // before a store that is far away; nil: none
	tier            *tierblob.Store    // the bucket and the checkpoint log; nil without a bucket
	blobs           blob.Store         // the tier, the cache or the store
	cluster         func() string      // returns the cluster's ID
	owner           *storeowner.Owner  // of a controller whose store is outside its data directory
	origin          *dirorigin.Tracker // of a controller
	claimedProgress atomic.Uint64      // see renewClaim
	manifests       snapshot.ManifestCache
	wasm            *wasmhost.Host
	modules         *modules.Store
	node            *raftmeta.Node         // of a controller
	opened          atomic.Bool            // node can be read
	controller      *controller.Controller // of a controller
	desk            *cluster.Desk          // of a controller
	client          *cluster.Client        // to the controllers; nil in a single controller without TLS
	toControllers   *http.Client           // what it asks by
	about           cluster.Joined         // what the controllers told a process that is none
	agent           *agent.Agent           // of a worker
	session         *cluster.Session       // of a worker
	hub             *remote.Hub            // of a worker: where records of other workers arrive
	topics          *topics.Service
	pipelines       *components.Components
	topicProgress   *topicprogress.Service
	savepoints      *savepoints.Service
	backup          *backup.Service
	state           *statereader.Service
	views           *views.Service
	queries         *query.Service
	definitions     *definitions.Service
	functions       *gateway.Gateway
	census          workflows.Census
	logs            *logbook.Book // of pipelines
	journal         *logbook.Book // of this process
	users           *userMetrics
	wal             atomic.Pointer[map[string]int64]        // retained bytes by pipeline UID
	slotless        atomic.Pointer[map[catalog.Digest]bool] // the job graphs without replication slots
	memory          *memory.Account
	clients         *admission.Pool
	quotas          quota.Accounts // of a worker
	rollbacks       udf.Trials
	usage           *usage.Meter  // of a worker
	disk            backends.Disk // keyed state that is kept on disk
	listener        net.Listener
	postgres        port             // for its clients; nil: they are not answered
	tls             *tlsfiles.Keeper // nil without TLS
	trust           *tlsfiles.Keeper // for dialling others; nil in a controller that is alone
	http            *http.Server
	portRoutes      rpc.Router // of the HTTP port
	apiRoutes       rpc.Router // the routes behind the gate
	fresh           fresh      // connections to it without a call yet
	tasks           sync.WaitGroup
	stop            context.CancelFunc
	rest            context.CancelFunc // ends the decisions of a controller
	unpush          func()             // ends the sending of metrics
	tracer          *trace.Tracer      // nil: nobody follows records
	closing         chan struct{}      // closed when Close begins
	failed          chan struct{}      // see Failed
	failure         error              // read after failed is closed
	failOnce        sync.Once
	lock            *os.File
}

// launch is Start for those who look inside.
func launch(ctx context.Context, o Options) (*process, error) {
	o, err := o.normalize()
	if err != nil {
		return nil, err
	}
	gated, err := o.protection().Decide()
	if err != nil {
		return nil, err
	}
	keeper, err := openTLS(&o)
	if err != nil {
		return nil, err
	}
	hidden := new(secrets.Redactor)
	journal := logbook.New()
	o.Log = slog.New(hidden.Handler(logbook.Whole(o.Log.Handler(), journal)))
	s := &process{journal: journal, options: o, hidden: hidden, gated: gated, tls: keeper, closing: make(chan struct{}), failed: make(chan struct{}), logs: logbook.New(), users: &userMetrics{}}
	if err := s.start(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// start brings the parts up: what depends on nothing first, beside each other.
func (s *process) start(parent context.Context) error {
	if err := s.claim(); err != nil {
		return err
	}
	if err := s.options.requireCatalog(); err != nil {
		return err
	}
	if err := s.openBudget(); err != nil {
		return err
	}
	var err error
	// The port is bound first: a port in use should be known before anything is written.
	if s.listener, err = net.Listen("tcp", s.options.Listen); err != nil {
		return fmt.Errorf("cannot listen on %s: %w; if another server uses this address, specify a different address with --listen", s.options.Listen, err)
	}
	if err := s.createLocalToken(); err != nil {
		return err
	}
	if err := s.openSecurity(); err != nil {
		return err
	}
	if err := s.reach(); err != nil {
		return err
	}
	if s.options.clustersNATS() { // first, because its admission of an empty directory also protects the catalog
		if err := s.startNATS(parent); err != nil {
			return err
		}
	}
	if err := s.engines(parent); err != nil {
		return err
	}
	if s.options.AwaitJoin {
		if err := s.awaitJoin(parent); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(parent, startLimit)
	defer cancel()
	if err := s.traceRecords(); err != nil {
		return err
	}
	running, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.modules = modules.New(s.wasm, s.blobs)
	s.modules.Memory = s.memory
	if s.options.has(RoleWorker) || s.options.has(RoleController) { // a controller can run ad hoc queries
		if err := s.openDisk(running); err != nil {
			return err
		}
	}
	if s.options.has(RoleController) {
		if err := s.lead(ctx, running); err != nil {
			return err
		}
	}
	s.keepTLS(running)
	s.keepAudit(running)
	if s.agent == nil && s.options.has(RoleWorker) {
		s.engage()
	}
	// Other processes may have to be answered before they answer: the port opens first.
	if err := s.serve(); err != nil {
		return err
	}
	if err := s.pushMetrics(); err != nil {
		return err
	}
	if err := s.servePostgres(); err != nil {
		return err
	}
	if s.options.has(RoleWorker) {
		ctx, cancel := context.WithTimeout(parent, startLimit) // unavailable topics may have used up the first timeout
		defer cancel()
		s.awaitCredentials(ctx)
		return s.work(ctx, running)
	}
	return nil
}

// engines opens storage, log, sandbox and catalog beside each other.
func (s *process) engines(parent context.Context) error {
	ctx, cancel := context.WithTimeout(parent, startLimit)
	defer cancel()
	if !s.options.has(RoleController) {
		if !s.options.has(RoleWorker) {
			return nil
		}
		if err := s.ask(ctx); err != nil {
			return err
		}
	}
	if err := s.requireStreams(ctx); err != nil {
		return err
	}
	var wait sync.WaitGroup
	errs := make([]error, 4)
	if s.conn == nil {
		wait.Go(func() { errs[0] = s.openNATS(parent) }) // embedded NATS may have to read large topics
	}
	if s.options.has(RoleController) && s.node == nil {
		wait.Go(func() { errs[1] = s.openNode(ctx) })
	}
	wait.Go(func() { errs[2] = s.openBlobs(ctx) })
	wait.Go(func() {
		var err error
		cacheDir := cmp.Or(s.options.wasmCacheDir, filepath.Join(s.options.DataDir, "cache", "wasm"))
		s.wasm, err = wasmhost.NewHost(context.Background(), wasmhost.Options{CacheDir: cacheDir, Log: s.options.Log.With("part", "modules"), Unmetered: s.options.Unmetered})
		errs[3] = err
	})
	wait.Wait()
	if s.conn != nil {
		s.logDisk = embednats.NewDisk(s.conn)
	}
	if s.nats != nil {
		s.topicThrottle = sink.NewThrottle(s.options.MemoryBytes / 10 * natsCacheTenths)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	s.acquireBlobWAL()
	jetstream.SetArchiveStore(s.conn, s.store) // not through the cache, from which a backfill would evict all state
	s.opened.Store(true)
	s.cluster = s.clusterID()
	if err := s.openOrigin(); err != nil {
		return err
	}
	s.openOwner()
	return s.openCheckpointLog()
}

// log is the server's log; lines of pipelines are kept in the leader's logbook too.
func (s *process) log() *slog.Logger {
	return slog.New(s.hidden.Handler(logbook.NewHandler(s.options.Log.Handler(), (*keeper)(s))))
}

// keeper takes log lines of pipelines to where they are read.
type keeper process

// Add keeps a line here if this process leads, or sends it to the leader.
func (k *keeper) Add(pipeline string, l logbook.Line) {
	if k.node != nil && (k.client == nil || k.node.Leads()) {
		k.logs.Add(pipeline, l)
	} else if k.session != nil {
		k.session.Line(cluster.Line{Pipeline: pipeline, Time: l.Time, Level: l.Level, Operator: l.Operator, Task: l.Task, Text: l.Text})
	}
}

func (s *process) openNATS(ctx context.Context) (err error) {
	if s.options.NATSURL != "" {
		s.conn, err = s.connectNATS(s.options.NATSURL, "weir")
		return err
	}
	if !s.options.has(RoleController) {
		s.conn, err = s.reachNATS()
		return err
	}
	return s.startNATS(ctx)
}

func startOf(await bool) raftmeta.Start {
	if await {
		return raftmeta.StartJoin
	}
	return raftmeta.StartNew
}

func (s *process) openNode(ctx context.Context) (err error) {
	o := raftmeta.Options{
		NodeID: s.options.NodeID, DataDir: filepath.Join(s.options.DataDir, raftFolder),
		Bind: s.options.RaftListen, Peers: s.options.RaftPeers, Start: startOf(s.options.AwaitJoin), Logger: s.options.Log.With("part", "raft"), Survey: s.survey,
	}
	if err := s.protectRaft(&o); err != nil {
		return err
	}
	if s.node, err = raftmeta.Open(ctx, o); s.mayReplaceCatalog(err) {
		if err = s.retireCatalog(ctx, err); err == nil {
			s.node, err = raftmeta.Open(ctx, o)
		}
	}
	return err
}

// ErrInUse says that another process has the data directory.
var ErrInUse = errors.New("the data directory is in use")

// claim keeps two servers out of one data directory.
func (s *process) claim() error {
	if err := durable.MkdirAll(s.options.DataDir, 0o700); err != nil {
		return fmt.Errorf("cannot create the data directory: %w", err)
	}
	lock, err := lockFile(filepath.Join(s.options.DataDir, "lock"))
	if err != nil {
		return fmt.Errorf("%w: %s: %w; stop the other server or choose another --data-dir", ErrInUse, s.options.DataDir, err)
	}
	s.lock = lock
	s.makeDirectoriesPrivate()
	marker := filepath.Join(s.options.DataDir, allowlist.DataDirMarker)
	if err := os.WriteFile(marker, nil, 0o600); err != nil { // a full disk must not prevent the start
		s.options.Log.Warn("cannot write the marker file in the data directory; pipelines in other Weir processes on this machine may be able to access the directory", "error", err)
	}
	return nil
}

// URL is where the server answers.
func (s *process) URL() string {
	if s.tls != nil {
		return "https://" + s.listener.Addr().String()
	}
	return "http://" + s.listener.Addr().String()
}

// port is where clients of another kind are answered.
type port interface {
	Address() net.Addr
	Close() error
}

// PostgresAddress is host:port where Postgres's clients are answered; empty: nowhere.
func (s *process) PostgresAddress() string {
	if s.postgres == nil {
		return ""
	}
	return s.postgres.Address().String()
}

// address is host:port where other processes reach this one.
func (s *process) address() string {
	if s.options.Advertise != "" {
		return bracketIPv6(s.options.Advertise)
	}
	address := s.listener.Addr().String()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() && machine() != "" {
		return net.JoinHostPort(machine(), port) // it listens everywhere: by its name others find it
	}
	return address
}

// NATSURL is where plain NATS clients connect; empty if nowhere. It may hold a login.
func (s *process) NATSURL() string {
	if s.nats == nil {
		return s.options.NATSURL
	}
	return s.nats.URL()
}

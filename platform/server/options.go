// Package server wires the parts of Weir into a process: storage, NATS, catalog, controller, worker and API. The type
// process describes its layers, startup.go the order of startup, and shutdown.go that of shutdown.
package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/metrics/push"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/platform/store/state/custombackend"
	"github.com/weirstream/weir/platform/store/state/disk"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jsdomain"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/scheduler"
)

// Durability says what a power cut may take.
type Durability string

// The durabilities of the embedded NATS server. A killed process
// loses nothing under either.
const (
	Interval Durability = "interval" // at most the last 100 ms; the default with an external NATS, which Weir cannot sync
	Strict   Durability = "strict"   // nothing that was acknowledged; the default
)

// Role is what a process does in its cluster.
type Role string

// The roles. A process without a word has all three.
const (
	// RoleController keeps the catalog, decides, and answers the API by itself.
	RoleController Role = "controller"
	// RoleGateway answers the API by passing calls on to the controller that leads.
	RoleGateway Role = "gateway"
	// RoleWorker runs tasks.
	RoleWorker Role = "worker"
)

// Roles lists them all.
var Roles = []Role{RoleController, RoleGateway, RoleWorker}

// DefaultEagerBytes is about a second's work of loading, which doing it by pieces
// only spreads and makes dearer.
const DefaultEagerBytes = 64 << 20

// maxDefaultStateBytes leaves the rest of a large budget to state that is entirely in memory.
const maxDefaultStateBytes = 4 << 30

// Options are the settings of a server.
type Options struct {
	SecurityOptions
	ClusterOptions
	NATSOptions
	ResourceOptions
	TelemetryOptions

	DataDir string
	Listen  string // host:port of the one HTTP port
	// Postgres is host:port where Postgres's clients are answered; empty: nowhere. Without
	// a host it is that of Listen.
	Postgres string
	BlobURL  string // where objects are, as bloburl.Open takes it; empty: the folder blobs in DataDir
	// SavepointInterval and SavepointRetention are the defaults of scheduled savepoints; see savepoints.Schedule.
	SavepointInterval, SavepointRetention time.Duration
	// LetterAge and LetterBytes are the retention of new dead-letter topics. 0 means unlimited.
	LetterAge   time.Duration
	LetterBytes int64
	Version     string
	Revision    string                // the commit it was built from, for metrics
	Clock       func() time.Time      // nil: time.Now
	patience    scheduler.ScaleDelays // with load, in tests
	// letterQuota replaces defaultLetterQuota, in tests.
	letterQuota uint64
	// wasmCacheDir replaces the compilation cache in DataDir, in tests.
	wasmCacheDir string
	// shadowWait replaces the wait of shadow runs for input, in tests.
	shadowWait     func(context.Context, time.Duration) bool
	ResetInstances float64 // how likely an instance is replaced before a call, in tests
	Unmetered      bool    // guests run without the meter, in benchmarks
	StateBackend   custombackend.Factory
}

// SecurityOptions configure TLS, authentication and secrets.
type SecurityOptions struct {
	Auth      auth.Mode
	PlainHTTP bool // an open port without TLS is wanted
	TLS       tlsfiles.Files
	// Trust is a PEM file of the authorities that other processes of the cluster
	// have their certificates from; empty: TLS.CA, or what the system trusts.
	Trust string
	Token string // that a process shows to the controllers it joins
	// FirstTokens is a file with the tokens of a new cluster; empty: it makes one, in DataDir.
	FirstTokens string
	SignIn      signin.Options // by an identity provider
	// CORSOrigins are the origins of the web pages that can use the plain HTTP API.
	CORSOrigins []string
	// SecretsKeyFile has the key of secrets; empty: one of its own in DataDir.
	SecretsKeyFile string
	// ShareCredentials are the namespaces that may use the cloud and Kerberos credentials of this process.
	ShareCredentials []string
}

// ClusterOptions identify the process, and connect it to the others.
type ClusterOptions struct {
	Roles  []Role // none: all
	NodeID string
	// WorkerID names the worker across restarts; empty: made from NodeID.
	WorkerID string
	// Advertise is host:port where other processes reach this one's Listen; empty: Listen itself.
	Advertise string
	// Join are URLs of controllers, for a process that is none.
	Join       []string
	RaftListen string
	RaftTLS    bool // Raft uses mutual TLS with the CAs of Trust, even if TLS.CA is empty
	RaftPeers  []raftmeta.Peer
	AwaitJoin  bool // begin as a controller that the leader has yet to add
	// LocalReads makes a controller answer lookups and subscriptions itself while another controller leads.
	LocalReads bool
}

// NATSOptions select and configure the NATS server that stores topics.
type NATSOptions struct {
	Durability Durability
	NATSURL    string // an existing NATS; empty: the embedded one
	NATSLogin  embednats.Login
	// NATSDomain is the JetStream domain of the external NATS servers. A process that joins uses that of the controllers.
	NATSDomain string
	// NATSSyncsAlways declares that the external NATS servers have sync_interval: always.
	NATSSyncsAlways bool
	LogBytes        int64  // most that topics may take of the embedded one's disk; 0: what is free, but for a reserve
	NATSListen      string // where the embedded NATS takes plain clients; empty: nowhere
	// NATSPeers are the NATSClusterListen addresses of three controllers that cluster their embedded NATS servers.
	NATSPeers         []string
	NATSClusterListen string
}

// ResourceOptions limit the slots, memory and disk space of the process.
type ResourceOptions struct {
	Slots int
	// MemoryBytes is the memory limit of the process. 0: memory.DefaultLimit.
	MemoryBytes int64
	// OwnsProcess lets the server adjust the Go runtime to MemoryBytes.
	OwnsProcess bool
	// QueryBytes is the memory limit of each ad hoc query. 0: half of the budget.
	QueryBytes int64
	// QueryTimeout is the time limit of ad hoc queries over bounded input. 0: none.
	QueryTimeout time.Duration
	// StateBytes is the memory of all keyed state on disk in this process. 0: half of the budget, up to
	// maxDefaultStateBytes.
	StateBytes int64
	// EagerBytes is up to which size a task's state of an operator is loaded before
	// the task reads, for what is larger is loaded while it is used. 0: DefaultEagerBytes, below 0: none.
	EagerBytes int64
	// CacheBytes is how much of the disk objects of a store that is far away may take.
	// 0: cacheblob.DefaultMaxBytes, below 0: none are kept.
	CacheBytes int64
	// CachePercent lets the cache of a worker grow beyond CacheBytes, to this share of the space that other files leave.
	// If it is negative, state on disk has a local copy outside the cache instead.
	CachePercent int
	// DiskBytes limits the size of DataDir by failing the tasks with the most state on disk. 0: no limit.
	DiskBytes int64
}

// TelemetryOptions configure the server log, and the export of metrics and traces.
type TelemetryOptions struct {
	Log *slog.Logger
	// MetricsTo are who gets the metrics without asking, as package push reads them, and MetricsEvery how often.
	MetricsTo      []string
	MetricsEvery   time.Duration // 0: push.DefaultEvery
	MetricsHeaders string        // name=value,name=value
	// TracesTo are collectors that are told of the ways of single records, as package trace reads them, and TracesShare is
	// how many of those that come without a trace are followed. MetricsHeaders go with them too.
	TracesTo    []string
	TracesShare float64
}

func (o *Options) letters() catalog.Retention {
	return catalog.Retention{MaxAgeMs: o.LetterAge.Milliseconds(), MaxBytes: o.LetterBytes}
}

func (o *Options) has(r Role) bool { return slices.Contains(o.Roles, r) }

// soleController reports whether this process is a controller that no other controller can join.
func (o *Options) soleController() bool { return o.has(RoleController) && o.RaftListen == "" }

func (o Options) normalize() (Options, error) {
	if o.DataDir == "" {
		return o, errors.New("a data directory is required: specify --data-dir")
	}
	dir, err := filepath.Abs(o.DataDir)
	if err != nil {
		return o, err
	}
	o.DataDir = dir
	if o.Listen == "" {
		o.Listen = "127.0.0.1:7070"
	}
	if _, _, err := net.SplitHostPort(o.Listen); err != nil {
		return o, fmt.Errorf("invalid --listen %s: %w; expected an address such as 127.0.0.1:7070", o.Listen, err)
	}
	if o.Postgres != "" {
		host, port, err := net.SplitHostPort(o.Postgres)
		if err != nil {
			return o, fmt.Errorf("invalid --postgres %s: %w; expected an address such as :7432 or 127.0.0.1:7432", o.Postgres, err)
		}
		if host == "" {
			host, _, _ = net.SplitHostPort(o.Listen)
			o.Postgres = net.JoinHostPort(host, port)
		}
		protection := auth.Protection{Flag: "--postgres", Listen: o.Postgres, Mode: o.Auth, TLS: o.TLS.Cert != "", PlainHTTP: o.PlainHTTP}
		if _, err := protection.Decide(); err != nil {
			return o, err
		}
	}
	switch {
	case o.Durability != "":
	case o.NATSURL == "" && len(o.Join) == 0:
		o.Durability = Strict
	default:
		o.Durability = Interval
	}
	if o.Durability != Interval && o.Durability != Strict {
		return o, fmt.Errorf("invalid --durability %s: expected %s or %s", o.Durability, Interval, Strict)
	}
	if o.NATSSyncsAlways && o.NATSURL == "" {
		return o, errors.New("--nats-sync-always requires --nats; the embedded NATS server syncs before it acknowledges by default")
	}
	if o.NATSDomain != "" && o.NATSURL == "" {
		return o, errors.New("--nats-domain requires --nats; workers and gateways use the domain of their controllers")
	}
	if err := jsdomain.Validate(o.NATSDomain); err != nil {
		return o, fmt.Errorf("--nats-domain: %w", err)
	}
	if o.NodeID == "" {
		o.NodeID = "node-1"
	}
	if len(o.Roles) == 0 {
		o.Roles = Roles
	}
	for _, r := range o.Roles {
		if !slices.Contains(Roles, r) {
			return o, fmt.Errorf("invalid --role %s: expected one of %v", r, Roles)
		}
	}
	switch {
	case o.Postgres != "" && !o.has(RoleController):
		return o, errors.New("--postgres requires the controller role, because controllers store the table catalog")
	case o.has(RoleController) && len(o.Join) > 0:
		return o, errors.New("--join cannot be used with the controller role; use --peers to list the controllers")
	case !o.has(RoleController) && len(o.Join) == 0:
		return o, fmt.Errorf("a process with role %v requires a controller: specify --join http://HOST:PORT", o.Roles)
	}
	if err := errors.Join(o.checkNATSCluster(), o.checkNATSAuth(), o.checkRaftAuth()); err != nil {
		return o, err
	}
	if o.SavepointInterval < 0 || o.SavepointRetention < 0 {
		return o, fmt.Errorf("--savepoint-interval (%s) and --savepoint-retention (%s) must not be negative", o.SavepointInterval, o.SavepointRetention)
	}
	if o.EagerBytes == 0 {
		o.EagerBytes = DefaultEagerBytes
	}
	if o.MemoryBytes == 0 {
		o.MemoryBytes = memory.DefaultLimit()
	}
	if o.MemoryBytes < memory.MinLimit {
		return o, fmt.Errorf("invalid --memory-limit %s: the minimum is %s", memory.FormatBytes(o.MemoryBytes), memory.FormatBytes(memory.MinLimit))
	}
	if o.Slots == 0 {
		o.Slots = defaultSlots(o.MemoryBytes, maxprocs.Available())
	}
	if o.QueryBytes == 0 {
		o.QueryBytes = memory.Budget(o.MemoryBytes) / 2
	}
	if o.StateBytes == 0 {
		o.StateBytes = min(memory.Budget(o.MemoryBytes)/2, maxDefaultStateBytes)
	}
	if o.StateBytes < disk.MinMemoryBytes {
		return o, fmt.Errorf("invalid --state-memory %d: the minimum is %d MiB", o.StateBytes>>20, disk.MinMemoryBytes>>20)
	}
	for _, address := range o.MetricsTo {
		if err := push.Check(address); err != nil {
			return o, fmt.Errorf("--metrics-to: %w", err)
		}
	}
	if err := (&trace.Options{To: o.TracesTo, Share: o.TracesShare}).Check(); err != nil {
		return o, fmt.Errorf("--traces-to, --traces-sample-rate: %w", err)
	}
	if o.WorkerID == "" {
		o.WorkerID = "worker-" + o.NodeID
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	return o, nil
}

func (o *Options) protection() auth.Protection {
	return auth.Protection{Listen: o.Listen, Mode: o.Auth, TLS: o.TLS.Cert != "", PlainHTTP: o.PlainHTTP}
}

// blobURL names the store of a controller.
func (o *Options) blobURL() string {
	if o.BlobURL != "" {
		return o.BlobURL
	}
	return folderScheme + filepath.Join(o.DataDir, "blobs")
}

// blobDir is the store's folder; empty if it is none.
func (o *Options) blobDir() string {
	dir, ok := strings.CutPrefix(o.blobURL(), folderScheme)
	if !ok {
		return ""
	}
	return dir
}

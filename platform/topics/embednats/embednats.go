// Package embednats runs a NATS server with JetStream inside the process and
// hands out connections to it that need no port. It must not know topics,
// pipelines or what is stored.
package embednats

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamindex"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/writethrough"
)

// DefaultSyncInterval is how long messages stay unsynced if nobody waits for them.
const DefaultSyncInterval = 100 * time.Millisecond

// jetStreamSync is how often JetStream itself syncs, and gives up room in its files;
// what has been written is on the disk by then, see streamsync.
const jetStreamSync = 2 * time.Minute

// Limits and waits of the embedded server.
const (
	// MaxPayloadBytes is the largest message, headers included: the most that
	// NATS takes without a warning.
	MaxPayloadBytes = 8 << 20
	maxPendingBytes = 256 << 20
	readyWait       = 5 * time.Minute // a thousand streams take half a minute to open on a busy machine
	readyStep       = 50 * time.Millisecond
)

// Options configure a server. The zero value of a field means its default.
type Options struct {
	// DataDir holds the streams. Required.
	DataDir string
	// Name is the server's name in logs and monitoring.
	Name string
	// SyncInterval is how long written data may be off the disk.
	SyncInterval time.Duration
	// AcknowledgeEarly makes the client port and Acknowledge not wait for a sync, so a power failure can lose the messages of
	// the last SyncInterval. It has no effect in a cluster.
	AcknowledgeEarly bool
	// UseJournal reports whether syncs may use the stream journal. It can be nil.
	UseJournal func() bool
	// Listen is host:port for clients outside; empty: no port at all.
	Listen string
	// TLS encrypts that port. It can be nil.
	TLS *tls.Config
	// RequireTokens admits only the clients that the Authorizer accepts, and none before SetAuthorizer.
	RequireTokens bool
	// IsOwner reports whether a client has all permissions without a token. It can be nil.
	IsOwner func(net.Conn) bool
	// Memory is the budget of the process, from which the clients of that port take a share. It can be nil.
	Memory *memory.Account
	// Cluster is nil for a single server.
	Cluster *Cluster
	// MaxStoreBytes bounds the streams on disk; 0: what the disk has, but for a reserve.
	MaxStoreBytes int64
	// Log takes the server's notices; nil: none.
	Log *slog.Logger
}

// Validate says what is wrong with the options.
func (o Options) Validate() error {
	if o.DataDir == "" {
		return errors.New("embedded NATS server: a data directory is required; set DataDir")
	}
	if o.SyncInterval < 0 {
		return fmt.Errorf("embedded NATS server: sync interval %s is negative; omit it to use %s", o.SyncInterval, DefaultSyncInterval)
	}
	if o.MaxStoreBytes < 0 {
		return fmt.Errorf("embedded NATS server: the storage limit %d is negative; omit it for no limit", o.MaxStoreBytes)
	}
	if o.Listen != "" {
		if _, _, err := hostPort(o.Listen); err != nil {
			return err
		}
	}
	if o.Cluster != nil {
		return o.Cluster.validate()
	}
	return nil
}

func hostPort(listen string) (string, int, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", 0, fmt.Errorf("embedded NATS server: invalid listen address %q: %w: expected host:port, such as 127.0.0.1:4222", listen, err)
	}
	n, err := strconv.Atoi(port)
	if err != nil || n < 0 || n > 65535 {
		return "", 0, fmt.Errorf("embedded NATS server: invalid listen address %q: the port must be between 0 and 65535", listen)
	}
	if n == 0 {
		n = server.RANDOM_PORT
	}
	return host, n, nil
}

// Server is a running NATS server.
type Server struct {
	launcher   *launcher
	mappings   *mappings
	auth       *tokenAuth
	port       *clientPort
	early      bool // see Options.AcknowledgeEarly
	guard      *storeGuard
	copies     *consumerCopies
	recovery   *recovery
	stop       context.CancelFunc // of the recovery and the background goroutines
	background sync.WaitGroup
	syncer     *streamsync.Syncer // nil in a cluster, where NATS syncs each message before it acknowledges the message
	stopSyncer context.CancelFunc
	disk       *nats.Conn // on which it says what is on the disk
}

// Start starts a server and returns when it takes connections. With an empty directory, a server of a cluster first waits
// for the other two.
func Start(ctx context.Context, o Options) (*Server, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if err := ensureMembership(ctx, o); err != nil {
		return nil, err
	}
	dir, log := filepath.Clean(o.DataDir), newLogger(o.Log)
	mapped, err := loadMappings(dir)
	if err != nil {
		return nil, err
	}
	if err := streamsync.ReplayJournal(dir, log.log); err != nil {
		return nil, fmt.Errorf("cannot replay the stream journal in %s: %w", o.DataDir, err)
	}
	out := &Server{early: o.AcknowledgeEarly, mappings: mapped}
	out.launcher = &launcher{log: log, create: func() (*server.Server, error) { return out.create(o) }}
	out.port = newClientPort(o, out.Pipe, log.log)
	out.auth = &tokenAuth{port: out.port, clients: map[uint64]*tokenClient{}}
	out.guard = newStoreGuard(out.launcher, dir, o, log)
	out.copies = newConsumerCopies(out.guard)
	out.recovery = &recovery{guard: out.guard, copies: out.copies, log: log, admit: out.admitClients}
	if err := out.guard.open(ctx); err != nil {
		out.Close()
		return nil, fmt.Errorf("cannot start the embedded NATS server in %s: %w", o.DataDir, err)
	}
	out.copies.copyAll()
	out.launcher.admit(true)
	if o.Cluster == nil {
		syncing, stop := context.WithCancel(context.Background())
		out.stopSyncer, out.syncer = stop, streamsync.New(streamsync.Config{
			Dir: dir, UseJournal: o.UseJournal, Offline: out.guard.isOffline, Removed: out.guard.checkBlocks, Unlinked: out.guard.unlinked, Failed: log.unsynced,
		})
		go out.syncer.Run(syncing, cmp.Or(o.SyncInterval, DefaultSyncInterval))
	}
	watching, stop := context.WithCancel(context.Background())
	out.stop = stop
	if err = out.answerDisk(o.Cluster != nil); err == nil {
		out.guardPort(watching, o.Listen != "")
		err = out.watchStores(watching)
	}
	if err != nil {
		out.Close()
		return nil, err
	}
	out.background.Go(func() {
		if err := adaptBlockSizes(watching, out.launcher); err != nil {
			log.log.Warn("cannot adapt the size of message blocks in this NATS version; each active topic can take 8 MiB of memory", "error", err)
		}
	})
	if err := out.openPort(o.Listen); err != nil {
		out.Close()
		return nil, err
	}
	if o.Cluster != nil || writethrough.CommitsRenamesEarly(dir) {
		out.background.Go(func() {
			var once sync.Once
			writethrough.Run(watching, dir, func(err error) {
				log.checkErrors(err)
				once.Do(func() {
					log.log.Warn("cannot control synchronous writes to new message blocks; writes can be slow, or a power failure can damage a stream that was just purged", "error", err)
				})
			})
		})
	}
	if o.Cluster == nil {
		out.background.Go(func() { streamindex.NewSummarizer(dir, out.Sync).Run(watching, log.log) })
	} else {
		if err := serveStatus(out.disk, func() memberStatus { return out.memberStatus(o.Cluster) }); err != nil {
			out.Close()
			return nil, err
		}
		out.awaitElection(ctx, log.log)
	}
	return out, nil
}

// create returns a NATS server that has not been started.
func (s *Server) create(o Options) (*server.Server, error) {
	opts := serverOptions(o)
	if o.RequireTokens || o.Cluster != nil {
		opts.CustomClientAuthentication = s.auth
	}
	created, err := server.NewServer(opts)
	if err != nil {
		return nil, err
	}
	s.port.disconnectAll() // the new server reuses the IDs of the clients
	s.auth.attach(created)
	return created, s.mappings.attach(created.GlobalAccount())
}

// admitClients ends a restart. The responders connect first, because a client takes a server without them for an external one.
func (s *Server) admitClients(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel()
	for s.disk.ConnectedServerId() != s.launcher.get().ID() {
		if !backoff.Sleep(ctx, time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	if err := s.disk.FlushWithContext(ctx); err != nil {
		return err
	}
	s.launcher.admit(true)
	return nil
}

// guardPort connects the client port with JetStream.
func (s *Server) guardPort(ctx context.Context, listens bool) {
	if s.port.consumers = (consumerDirectory{conn: s.disk, quotaLocks: new(sync.Map)}); listens {
		s.port.reads, s.port.copies = newReadGuard(s.guard, s.port.consumers), s.copies
		s.recovery.reads, s.port.backlogs = s.port.reads, newBacklogGate(s.port.reads, s.port.maxTransit)
		s.background.Go(func() { s.port.reads.run(ctx) })
	}
}

func (s *Server) openPort(address string) error {
	if address == "" {
		return nil
	}
	if s.early {
		return s.port.open(address, nil)
	}
	return s.port.open(address, s.syncer)
}

func awaitReady(ctx context.Context, s *server.Server, log *logger, jetStream bool) error {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel()
	for {
		ready := s.ReadyForConnections(readyStep)
		select {
		case why := <-log.fatal:
			return errors.New(why)
		case <-ctx.Done():
			return fmt.Errorf("the server was not ready after %s; check the log for the cause, such as a full disk, or a directory or port that is already in use", readyWait)
		default:
		}
		if ready && s.JetStreamEnabled() == jetStream {
			return nil
		}
	}
}

func serverOptions(o Options) *server.Options {
	opts := &server.Options{
		ServerName:             o.Name,
		JetStream:              true,
		StoreDir:               filepath.Clean(o.DataDir),
		JetStreamMaxStore:      o.MaxStoreBytes,
		SyncInterval:           jetStreamSync,
		SyncAlways:             o.Cluster != nil, // Raft is safe only if a replica syncs before it acknowledges
		MaxPayload:             MaxPayloadBytes,
		MaxPending:             maxPendingBytes,
		DontListen:             true,
		ProxyProtocol:          o.Listen != "",
		AuthTimeout:            handshakeTimeout.Seconds(),
		NoSigs:                 true,
		DisableJetStreamBanner: true,
		// It remembers who listens to a thousand subjects, and walks through them whenever somebody begins
		// or ends to listen to many: each pipeline that wakes does. A connection remembers its own anyway.
		NoSublistCache: true,
	}
	if o.MaxStoreBytes == 0 {
		opts.JetStreamMaxStore = room(opts.StoreDir)
	}
	if opts.ServerName == "" {
		opts.ServerName = "weir"
	}
	if o.Cluster != nil {
		o.Cluster.configure(opts)
	}
	return opts
}

// Connect opens a connection inside the process, on which no byte passes a socket.
func (s *Server) Connect(name string, extra ...nats.Option) (*nats.Conn, error) {
	return connectInProcess(s.launcher, name, extra...)
}

func connectInProcess(to nats.InProcessConnProvider, name string, extra ...nats.Option) (*nats.Conn, error) {
	opts := append([]nats.Option{
		nats.InProcessServer(to),
		nats.ReconnectWait(localReconnectWait),
		nats.ReconnectJitter(0, 0),
		nats.Name(name),
		nats.MaxReconnects(-1),
		nats.Timeout(handshakeTimeout),
	}, extra...)
	nc, err := nats.Connect("", opts...)
	if err != nil {
		return nil, fmt.Errorf("cannot connect %s to the embedded NATS server: %w", name, err)
	}
	return nc, nil
}

// URL is where clients outside connect; empty if the server has no port.
func (s *Server) URL() string {
	if s.port.listener == nil {
		return ""
	}
	return "nats://" + s.port.listener.Addr().String()
}

// Trouble says why streams refuse messages, a full disk for instance, and what
// ends it; empty if they take them.
func (s *Server) Trouble() string { return s.recovery.trouble() }

// Close stops the server and returns when its files are closed.
func (s *Server) Close() {
	s.port.close()
	if s.stop != nil {
		s.port.reads.rewindAll()
	}
	if s.disk != nil {
		s.disk.Close()
	}
	if s.stop != nil {
		s.stop()
		s.background.Wait()
		s.copies.copyAll()
		s.guard.checkAllBlocks()
		s.guard.known() // only a running JetStream shows which damaged streams have been deleted
	}
	s.launcher.stop()
	if s.syncer != nil { // last, so that an orderly end leaves everything on the disk
		s.stopSyncer()
		<-s.syncer.Done()
	}
	s.recordShutdown()
}

package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// node is the part of a process that does not depend on its roles: options, logging, the memory budget, the HTTP port
// and the lifecycle. Its fields are set during startup, before the goroutines that read them start.
type node struct {
	options Options

	hidden        *secrets.Redactor
	journal       *logbook.Book // the log of this process
	pipelineLines lineSink      // receives the log lines of pipelines
	tracer        *trace.Tracer // nil unless records are traced

	memory  *memory.Account
	clients *admission.Pool

	gated      bool             // every caller requires a token
	localToken string           // identifies the owner; empty with --auth on or off
	tls        *tlsfiles.Keeper // nil without TLS
	trust      *tlsfiles.Keeper // for connections to other processes; nil without TLS, --join and --raft-listen
	listener   net.Listener
	httpServer *http.Server
	portRoutes rpc.Router
	fresh      fresh

	tasks    sync.WaitGroup // the background goroutines of all roles
	shutdown shutdownSequence
	closing  chan struct{} // closed when the process stops accepting work
	failed   chan struct{}
	failure  error // read after failed is closed
	failOnce sync.Once
}

func newNode(o Options) (*node, error) {
	o, err := o.normalize()
	if err != nil {
		return nil, err
	}
	n := &node{
		hidden: new(secrets.Redactor), journal: logbook.New(), pipelineLines: func(string, logbook.Line) {},
		closing: make(chan struct{}), failed: make(chan struct{}),
	}
	if n.gated, err = o.protection().Decide(); err != nil {
		return nil, err
	}
	if n.tls, err = openTLS(&o); err != nil {
		return nil, err
	}
	o.Log = slog.New(n.hidden.Handler(logbook.Whole(o.Log.Handler(), n.journal)))
	n.options = o
	n.shutdown.do(stepSignalClosing, func() { close(n.closing) })
	return n, nil
}

// lineSink implements logbook.Keeper.
type lineSink func(pipeline string, l logbook.Line)

// Add implements logbook.Keeper. The pointer receiver lets existing loggers follow a change of the sink.
func (s *lineSink) Add(pipeline string, l logbook.Line) { (*s)(pipeline, l) }

// log returns the server log, which also passes the lines of pipelines to the leader.
func (n *node) log() *slog.Logger {
	return slog.New(n.hidden.Handler(logbook.NewHandler(n.options.Log.Handler(), &n.pipelineLines)))
}

// ErrInUse says that another process has the data directory.
var ErrInUse = errors.New("the data directory is in use")

// claim keeps two servers out of one data directory.
func (n *node) claim() error {
	if err := durable.MkdirAll(n.options.DataDir, 0o700); err != nil {
		return fmt.Errorf("cannot create the data directory: %w", err)
	}
	lock, err := lockFile(filepath.Join(n.options.DataDir, "lock"))
	if errors.Is(err, ErrInUse) {
		return fmt.Errorf("%w: %s; stop the other server or choose another --data-dir", err, n.options.DataDir)
	} else if err != nil {
		return fmt.Errorf("cannot lock the data directory: %w", err)
	}
	n.shutdown.add(stepDataDirLock, func() error { return unlockFile(lock) })
	n.makeDirectoriesPrivate()
	marker := filepath.Join(n.options.DataDir, allowlist.DataDirMarker)
	if err := os.WriteFile(marker, nil, 0o600); err != nil { // a full disk must not prevent the start
		n.options.Log.Warn("cannot write the marker file in the data directory; pipelines in other Weir processes on this machine may be able to access the directory", "error", err)
	}
	return nil
}

// address is host:port where other processes reach this one.
func (n *node) address() string {
	if n.options.Advertise != "" {
		return bracketIPv6(n.options.Advertise)
	}
	address := n.listener.Addr().String()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() && machine() != "" {
		return net.JoinHostPort(machine(), port) // it listens everywhere: by its name others find it
	}
	return address
}

// untilClosing returns a context that is canceled when the process starts to shut down.
func (n *node) untilClosing(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-n.closing:
			cancel(errors.New("the server is shutting down"))
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// machine names the host, so that tasks return to where their files are.
func machine() string {
	name, err := os.Hostname()
	if err != nil {
		return ""
	}
	return name
}

func (n *node) guard() rpc.Guard {
	return rpc.Guard{Mode: n.options.Auth, Advertised: bracketIPv6(n.options.Advertise), LocalToken: n.localToken, VerifiesTokens: n.options.has(RoleController) && n.options.Auth != auth.ModeOff}
}

// createLocalToken replaces the local token of the address that this process listens on. Only a process without --auth
// has one.
func (n *node) createLocalToken() error {
	if n.options.Auth != auth.ModeAuto {
		localuser.RemoveToken(n.listener.Addr())
		return nil
	}
	n.localToken = localuser.NewToken()
	n.shutdown.do(stepLocalToken, func() { localuser.RemoveToken(n.listener.Addr()) })
	err := localuser.WriteToken(n.listener.Addr(), n.localToken)
	if err != nil && !localuser.NamesPeers {
		return fmt.Errorf("cannot write the local token: %w", err)
	}
	if err != nil {
		n.log().Debug("cannot write the local token, which the programs of this user do not need", "error", err)
	}
	return nil
}

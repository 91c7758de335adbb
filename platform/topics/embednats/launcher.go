package embednats

import (
	"context"
	"errors"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// localReconnectWait is the pause before a connection within the process is opened again.
const localReconnectWait = 20 * time.Millisecond

var errRestarting = errors.New("the embedded NATS server is restarting")

// launcher owns the NATS server, and creates a new one for each start. Restarting only JetStream is not safe: NATS then executes
// each API request once per start, so a late copy of a purge or a deletion could remove newer messages.
type launcher struct {
	log *logger
	// create returns a server that has not been started.
	create  func() (*server.Server, error)
	current atomic.Pointer[server.Server] // nil before the first start

	mu       sync.RWMutex // guards admitted, and is held while a client connects
	admitted bool
}

// get returns the latest server, which can have stopped.
func (l *launcher) get() *server.Server { return l.current.Load() }

// start requires that the previous server has stopped. Clients are rejected until admit.
func (l *launcher) start(ctx context.Context, jetStream bool) error {
	if err := l.log.err(); err != nil {
		return err
	}
	s, err := l.create()
	if err != nil {
		return err
	}
	s.SetLoggerV2(l.log, false, false, false)
	s.Start()
	l.current.Store(s)
	return awaitReady(ctx, s, l.log, jetStream)
}

func (l *launcher) admit(admitted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.admitted = admitted
}

// InProcessConn implements nats.InProcessConnProvider.
func (l *launcher) InProcessConn() (net.Conn, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.admitted {
		return nil, errRestarting
	}
	return l.get().InProcessConn()
}

// disconnect closes the connections of all clients, which would take a stream for deleted while it is being closed.
func (l *launcher) disconnect() error {
	l.admit(false)
	s := l.get()
	clients, err := s.Connz(&server.ConnzOptions{Limit: math.MaxInt32})
	if err != nil {
		return err
	}
	for _, c := range clients.Conns {
		_ = s.DisconnectClientByID(c.Cid) // fails if the client has already left
	}
	return nil
}

// stop returns when the server's files are closed.
func (l *launcher) stop() {
	l.admit(false)
	if s := l.get(); s != nil {
		s.Shutdown()
		s.WaitForShutdown()
	}
}

// priorityDialer connects before the other clients are admitted.
type priorityDialer struct{ launcher *launcher }

// InProcessConn implements nats.InProcessConnProvider.
func (d priorityDialer) InProcessConn() (net.Conn, error) {
	if s := d.launcher.get(); s.Running() {
		return s.InProcessConn()
	}
	return nil, errRestarting
}

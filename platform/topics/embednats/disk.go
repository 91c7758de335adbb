package embednats

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
)

// diskSubject is the subject on which an embedded server replies once all acknowledged messages are on its disk. The reply is
// the machine's uptime in microseconds. No topic has a subject that starts with $.
const diskSubject = "$WEIR.DISK"

// The timeouts and the retry delay of Disk's requests.
const (
	diskAnswer = 5 * time.Second        // for one reply
	diskPause  = 100 * time.Millisecond // before the request is retried
	diskNobody = time.Second            // without responders, because an embedded server may still be starting
)

// answerDisk responds to requests on diskSubject.
func (s *Server) answerDisk(clustered bool) (err error) {
	started := time.Now()
	if clustered {
		started = time.Unix(0, 0) // any server can reply, and its restart loses no acknowledged message
	}
	if s.disk, err = connectInProcess(priorityDialer{s.launcher}, "disk"); err != nil {
		return err
	}
	_, err = s.disk.Subscribe(diskSubject, func(m *nats.Msg) {
		answer := func() {
			_ = m.Respond(strconv.AppendInt(nil, max(uptime(), time.Since(started)).Microseconds(), 10)) // the client retries
		}
		if s.syncer == nil {
			answer()
		} else {
			s.syncer.Await(answer)
		}
	})
	return err
}

// Disk asks a NATS server which messages are synced to its disk.
type Disk struct {
	conn    *nats.Conn
	heard   atomic.Bool            // a reply has been received
	foreign atomic.Pointer[string] // the ID of a server that does not support the request
}

// NewDisk returns a Disk for a connection, which it does not close.
func NewDisk(conn *nats.Conn) *Disk { return &Disk{conn: conn} }

// Begin is called before a write. The returned function waits until everything acknowledged since
// then is synced. It reports lost if the server's machine has restarted in the meantime. It does
// not wait for an external NATS server.
func (d *Disk) Begin() func(context.Context) (lost bool, err error) {
	begun := time.Now()
	return func(ctx context.Context) (bool, error) {
		runs, known, err := d.ask(ctx)
		return err == nil && known && runs < time.Since(begun), err
	}
}

// ask waits for the server's reply. known reports whether it is an embedded server.
func (d *Disk) ask(ctx context.Context) (runs time.Duration, known bool, err error) {
	for began := time.Now(); ; {
		server := d.conn.ConnectedServerId()
		if id := d.foreign.Load(); id != nil && *id == server {
			return 0, false, nil
		}
		limited, cancel := context.WithTimeout(ctx, diskAnswer)
		m, err := d.conn.RequestWithContext(limited, diskSubject, nil)
		cancel()
		switch {
		case err == nil:
			d.heard.Store(true)
			micros, err := strconv.ParseInt(string(m.Data), 10, 64)
			if err != nil {
				return 0, true, fmt.Errorf("cannot verify that NATS has synced its writes: %w", err)
			}
			return time.Duration(micros) * time.Microsecond, true, nil
		case ctx.Err() != nil:
			return 0, false, context.Cause(ctx)
		case errors.Is(err, nats.ErrConnectionClosed):
			return 0, false, fmt.Errorf("cannot verify that NATS has synced its writes: %w", err)
		case server != "" && server == d.conn.ConnectedServerId() &&
			(errors.Is(err, nats.ErrNoResponders) && time.Since(began) > diskNobody || errors.Is(err, context.DeadlineExceeded) && !d.heard.Load()):
			d.foreign.Store(&server) // it is external, has an older version, or denies the request
			continue
		}
		backoff.Sleep(ctx, diskPause)
	}
}

package postgres

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// silenceLimit is how long a replication stream can be silent although every status report requests a reply. Together
	// with busyCheckTimeout, it is shorter than the time after which a source becomes idle.
	silenceLimit     = 40 * time.Second
	busyCheckTimeout = 10 * time.Second
)

// busySender finds the process that streams a slot, unless it is waiting for its client or for new WAL.
const busySender = "SELECT 1 FROM pg_replication_slots s JOIN pg_stat_activity a ON a.pid = s.active_pid " +
	"WHERE s.slot_name = $1 AND COALESCE(a.wait_event_type, '') NOT IN ('Client', 'Activity')"

// isDecoding reports whether the server is busy with a slot. It can be silent for a long time while it decodes a large
// transaction, and would have to start over after a reconnection.
func (s *Server) isDecoding(slot string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), busyCheckTimeout)
	defer cancel()
	c, err := s.connect(ctx, nil)
	if err != nil {
		return false
	}
	defer hangUp(c)
	rows, err := query(ctx, c, busySender, slot)
	return err == nil && len(rows) > 0
}

// watchedConn closes a connection when a read has waited for silenceLimit, unless the server is busy.
type watchedConn struct {
	conn    net.Conn
	timer   *time.Timer
	reads   atomic.Uint64 // counts the starts and ends of reads, so it is odd during one
	expired atomic.Bool
}

func watch(conn net.Conn, busy func() bool) io.Reader {
	w := &watchedConn{conn: conn}
	w.timer = time.AfterFunc(silenceLimit, func() {
		read := w.reads.Load()
		if read%2 == 0 {
			return
		}
		switch isBusy := busy(); {
		case w.reads.Load() != read:
		case isBusy:
			w.timer.Reset(silenceLimit)
		default:
			w.expired.Store(true)
			_ = conn.Close()
		}
	})
	return w
}

// Read implements io.Reader.
func (w *watchedConn) Read(p []byte) (int, error) {
	w.reads.Add(1)
	w.timer.Reset(silenceLimit)
	n, err := w.conn.Read(p)
	w.timer.Stop()
	w.reads.Add(1)
	if err != nil && w.expired.Load() {
		err = &connector.Fault{Text: fmt.Sprintf("the server sent nothing on the replication connection for %s", silenceLimit), Err: err}
	}
	return n, err
}

package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
)

// Size limits and intervals of the replication stream.
const (
	maxMessage = 1 << 30 // PostgreSQL's own limit for a value
	// reportEvery is how often the server receives a status update. By default, it disconnects after a minute without one. The server
	// replies to each update, which lets an idle reader check the catalog.
	reportEvery = time.Second
	askEvery    = 200 * time.Millisecond // until the WAL that existed at the start has been read
	// hurry is the interval within which only a server that is shutting down requests another reply.
	hurry = time.Second
)

// errStopping is the reason for disconnecting from a server that is shutting down. The server waits until all WAL is confirmed or no client
// is reading, and only checkpoints confirm WAL.
var errStopping = errors.New("the server is shutting down")

// stream is the replication stream of a slot. One goroutine reads it.
type stream struct {
	conn net.Conn
	in   *cdc.Input
	room []byte // for messages that are larger than the buffer

	system string // the server's identifier
	end    lsn    // of the log when the stream began

	opened     time.Time
	caughtUpIn time.Duration // how long it took to reach end

	kept    *atomic.Uint64 // the LSN up to which the server may remove WAL
	asked   time.Time      // when the server last requested a reply
	behind  atomic.Bool    // WAL that existed at the start is still unread
	report  chan struct{}  // signaled when kept advances
	closing chan struct{}  // closed to end the goroutine that reports
	ended   sync.WaitGroup
}

// identify asks a replication connection for the server's identifier, and the end of its log.
func identify(ctx context.Context, c *pgconn.PgConn) (system string, end lsn, err error) {
	results, err := c.Exec(ctx, "IDENTIFY_SYSTEM").ReadAll()
	if err != nil {
		return "", 0, err
	}
	if len(results) != 1 || len(results[0].Rows) != 1 || len(results[0].Rows[0]) < 3 {
		return "", 0, errMessage
	}
	row := results[0].Rows[0]
	end, err = parseLSN(string(row[2]))
	return string(row[0]), end, err
}

var replication = map[string]string{"replication": "database"}

// follow starts streaming a list of quoted publications, from the position of the slot or from a later one.
// It takes over the connection.
func (s *Server) follow(ctx context.Context, c *pgconn.PgConn, slot, publications string, from lsn, kept *atomic.Uint64, report chan struct{}) (*stream, error) {
	var err error
	f := &stream{opened: time.Now(), kept: kept, report: report, closing: make(chan struct{})}
	if f.system, f.end, err = identify(ctx, c); err == nil {
		err = c.SyncConn(ctx)
	}
	if err != nil {
		hangUp(c)
		return nil, s.explain(err)
	}
	h, err := c.Hijack()
	if err != nil {
		return nil, err
	}
	pace(h.Conn, pacingDelay)
	f.conn, f.in = h.Conn, cdc.NewInput(watch(h.Conn, func() bool { return s.isDecoding(slot) }))
	defer f.interrupt(ctx)()
	start := pgproto3.Query{String: fmt.Sprintf("START_REPLICATION SLOT %s LOGICAL %s (proto_version '1', publication_names '%s')", quote(slot), from, strings.ReplaceAll(publications, "'", "''"))}
	message, err := start.Encode(nil)
	if err == nil {
		_, err = f.conn.Write(message)
	}
	for err == nil {
		var kind byte
		if kind, message, err = f.message(); err == nil && kind == 'W' { // CopyBothResponse
			f.behind.Store(true)
			f.ended.Go(f.reports)
			return f, nil
		}
		if err == nil && kind == 'E' {
			err = serverError(message)
		}
	}
	_ = f.conn.Close()
	switch codeOf(err) {
	case inUse:
		return nil, &connector.Fault{Text: fmt.Sprintf("replication slot %s is in use by another client; each pipeline requires its own slot (%v)", slot, err), Err: err}
	case undefinedObject:
		return nil, connector.Permanentf(err, "cannot read the WAL: %v", err)
	}
	return nil, s.explain(err)
}

func serverError(message []byte) error {
	var e pgproto3.ErrorResponse
	if err := e.Decode(message); err != nil {
		return err
	}
	return pgconn.ErrorResponseToPgError(&e)
}

// interrupt aborts reading when ctx is done, until stop is called.
func (f *stream) interrupt(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = f.conn.SetDeadline(time.Unix(1, 0)) })
}

// message returns the next message, which is valid until the next call.
func (f *stream) message() (kind byte, body []byte, err error) {
	if err := f.in.Advance(); err != nil {
		return 0, nil, err
	}
	head, err := f.in.Peek(5)
	if err != nil {
		return 0, nil, err
	}
	kind = head[0]
	size := int(binary.BigEndian.Uint32(head[1:])) + 1
	switch {
	case size < 5 || size > maxMessage:
		return 0, nil, fmt.Errorf("%w (%d bytes)", errMessage, size)
	case size <= f.in.Size():
		if body, err = f.in.Peek(size); err == nil {
			f.in.Peeked, body = size, body[5:]
		}
		return kind, body, err
	}
	if cap(f.room) < size {
		f.room = make([]byte, size)
	}
	if _, err := io.ReadFull(f.in, f.room[:size]); err != nil {
		return 0, nil, errors.Join(err, f.conn.Close()) // part of the message is lost
	}
	return kind, f.room[5:size], nil
}

// next returns the next change, or nil if the server only reports that it has reached an LSN without changes.
func (f *stream) next() (message []byte, at lsn, err error) {
	for {
		kind, body, err := f.message()
		switch {
		case err != nil:
			return nil, 0, err
		case kind == 'E':
			return nil, 0, serverError(body)
		case kind == 'c':
			return nil, 0, io.ErrUnexpectedEOF
		case kind == 'N':
			if pg, ok := errors.AsType[*pgconn.PgError](serverError(body)); ok && lacksPublication(pg) {
				return nil, 0, pg
			}
			continue
		case kind != 'd' || len(body) == 0:
			continue
		}
		switch c := (cursor{rest: body[1:]}); body[0] {
		case 'w':
			at = lsn(c.double())
			c.take(8 + 8)
			if c.bad || len(c.rest) == 0 {
				return nil, 0, errMessage
			}
			return c.rest, at, nil
		case 'k':
			at = lsn(c.double())
			c.take(8)
			if answer := c.byte(); c.bad {
				return nil, 0, errMessage
			} else if answer == 1 {
				if time.Since(f.asked) < hurry {
					return nil, 0, errStopping
				}
				f.asked = time.Now()
				f.tell()
			}
			if at >= f.end && f.behind.Swap(false) {
				f.caughtUpIn = time.Since(f.opened)
			}
			return nil, at, nil
		}
	}
}

// tell triggers an immediate status update.
func (f *stream) tell() {
	select {
	case f.report <- struct{}{}:
	default:
	}
}

// appendStatus appends a standby status update.
func appendStatus(dst []byte, applied, flushed lsn, wantsReply bool) []byte {
	dst = append(dst, 'd', 0, 0, 0, 4+34, 'r')
	for _, at := range []lsn{applied, flushed, applied} { // written, flushed, applied
		dst = binary.BigEndian.AppendUint64(dst, uint64(at))
	}
	dst = binary.BigEndian.AppendUint64(dst, uint64(time.Now().UnixMicro()-microsTo2000))
	if wantsReply {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// reports sends status updates that request a reply. They contain no flush position; see confirm.go.
func (f *stream) reports() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-f.report:
		case <-f.closing:
			return
		}
		if _, err := f.conn.Write(appendStatus(nil, lsn(f.kept.Load()), 0, true)); err != nil {
			return // the reader also receives an error
		}
		every := reportEvery
		if f.behind.Load() {
			every = askEvery
		}
		timer.Reset(every)
	}
}

// close closes the connection.
func (f *stream) close() {
	close(f.closing)
	_ = f.conn.Close()
	f.ended.Wait()
}

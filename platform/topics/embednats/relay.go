package embednats

import (
	"bufio"
	"bytes"
	"container/list"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

const (
	// stallTimeout ends a message that a client neither continues to send nor to receive.
	stallTimeout = 30 * time.Second
	// A read buffer doubles whenever a read fills it, so that idle clients take little memory.
	minReadBytes = 1 << 10
	maxReadBytes = 64 << 10
	pageBytes    = 32 << 10
)

var errSlowClient = errors.New("slow client")

// page is a part of the server's output to one client.
type page struct {
	data []byte
	// synced is done when the last acknowledgement that ends in the page is durable. It is nil if there is none.
	synced *streamsync.Confirmation
	// holds must succeed before the page is sent.
	holds []hold
}

var pages = sync.Pool{New: func() any { return &page{data: make([]byte, 0, pageBytes)} }}

// relay connects one client to the server. It reads the server's output without delay, so NATS buffers almost nothing, and
// all acknowledgements that arrive during a sync share the next one.
type relay struct {
	port   *clientPort
	socket net.Conn
	end    context.CancelCauseFunc
	// granted receives the client's grant. It is nil if the client requires no token.
	granted chan *Grant

	// The port's lock guards these fields.
	id         uint64
	anonymous  *list.Element
	namespace  string
	held       int64 // the bytes in transit
	heldSince  time.Time
	progressed time.Time // when held last decreased

	awaited  awaitedResponses
	received atomic.Int64 // the bytes of the server's output

	wake   chan struct{}
	mu     sync.Mutex // guards the following fields
	output []*page
	ended  bool   // the server has closed its connection
	notice []byte // the last output, if the relay has rejected the client's input
}

// run returns the reason why the connection has ended.
func (r *relay) run(ctx context.Context) error {
	server, err := r.port.pipe()
	if err != nil {
		return err
	}
	var copies sync.WaitGroup
	copies.Go(func() {
		<-ctx.Done()
		_, _ = server.Close(), r.socket.Close()
	})
	client, err := r.handshake(ctx, server)
	if err == nil {
		copies.Go(func() { r.receive(server) })
		uploaded := make(chan struct{})
		copies.Go(func() {
			defer close(uploaded)
			r.endUpload(server, r.upload(ctx, &clientInput{server: server, granted: r.granted, ended: ctx.Done(), consumers: r.port.consumers}, client))
		})
		if err = r.deliver(ctx, client); errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
			select { // the client has left, but its last messages can still be in the socket's buffer
			case <-uploaded:
			case <-ctx.Done():
			}
		}
	}
	r.end(err)
	copies.Wait()
	return context.Cause(ctx)
}

// endUpload ends the connection with the result of upload.
func (r *relay) endUpload(server net.Conn, err error) {
	if err == nil {
		return
	}
	// The pipe has no buffer, so this returns when the server has processed the earlier input and reads again.
	_, _ = server.Write(nil)
	if !errors.Is(err, errNotPermitted) {
		r.end(err)
		return
	}
	r.mu.Lock()
	r.notice = fmt.Appendf(nil, "-ERR '%s'\r\n", err)
	r.mu.Unlock()
	_ = server.Close()
}

// handshake passes the client's address to the server, and the server's greeting to the client. It then starts TLS.
func (r *relay) handshake(ctx context.Context, server net.Conn) (net.Conn, error) {
	line, err := bufio.NewReader(server).ReadBytes('\n') // the server sends nothing else before it has read
	if err != nil {
		return nil, err
	}
	var info map[string]any
	if err := json.Unmarshal(bytes.TrimPrefix(line, []byte("INFO ")), &info); err != nil {
		return nil, fmt.Errorf("invalid greeting %q: %w", line, err)
	}
	id, _ := info["client_id"].(float64)
	r.port.identify(r, uint64(id))
	from, to := r.socket.RemoteAddr().(*net.TCPAddr), r.socket.LocalAddr().(*net.TCPAddr)
	family := "TCP4"
	if from.IP.To4() == nil {
		family = "TCP6"
	}
	// The PROXY header distinguishes the client from the connections of this process, which have all permissions.
	if _, err := fmt.Fprintf(server, "PROXY %s %s %s %d %d\r\n", family, from.IP, to.IP, from.Port, to.Port); err != nil {
		return nil, err
	}
	config := r.port.tls
	info["host"], info["port"], info["client_ip"] = to.IP, to.Port, from.IP
	info["auth_required"], info["tls_required"] = r.granted != nil, config != nil
	if line, err = json.Marshal(info); err != nil {
		return nil, err
	}
	if _, err := fmt.Fprintf(r.socket, "INFO %s\r\n", line); err != nil || config == nil {
		return r.socket, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	client := tls.Server(r.socket, config)
	return client, client.HandshakeContext(ctx)
}

// readChunks calls use with everything that it reads, until either fails.
func readChunks(from io.Reader, use func(chunk []byte) error) error {
	for buffer := make([]byte, minReadBytes); ; {
		n, err := from.Read(buffer)
		if n > 0 {
			if err := use(buffer[:n]); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
		if n == len(buffer) && n < maxReadBytes {
			buffer = make([]byte, 2*n)
		}
	}
}

// upload copies the client's input to the server, which allocates a whole message when the message starts. It returns nil if
// the server has closed the connection, because its last output can contain the reason.
func (r *relay) upload(ctx context.Context, server *clientInput, client net.Conn) error {
	watch, held := inputWatch{relay: r, client: server}, 0
	input := scanner{selects: watch.line, started: watch.message, response: watch.payload}
	pass := func(chunk []byte) error {
		if err := input.scan(chunk); err != nil {
			return err
		}
		if err := runHolds(ctx, watch.take()); err != nil {
			return err
		}
		size := min(input.incomplete(), MaxPayloadBytes)
		if size != held {
			r.port.hold(r, int64(-held))
			r.port.hold(r, int64(size))
		}
		if _, err := server.Write(chunk); err != nil {
			return err
		}
		var deadline time.Time
		if size > 0 {
			deadline = time.Now().Add(r.port.stall)
		} else if held == 0 {
			return nil
		}
		held = size
		return client.SetReadDeadline(deadline)
	}
	err := readChunks(client, func(chunk []byte) error {
		if end := bytes.IndexByte(chunk, '\n') + 1; server.granted != nil && end > 0 { // the first line determines the permissions
			if err := pass(chunk[:end]); err != nil {
				return err
			}
			chunk = chunk[end:]
		}
		return pass(chunk)
	})
	if errors.Is(err, io.ErrClosedPipe) {
		return nil
	}
	return r.stalled(err)
}

func (r *relay) stalled(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w: a message has made no progress for %s", errSlowClient, r.port.stall)
	}
	return err
}

// receive queues the server's output until the server closes the connection.
func (r *relay) receive(server net.Conn) {
	var confirms bool
	var written streamsync.Write
	watch := outputWatch{relay: r}
	output := scanner{started: watch.message}
	if r.port.syncer != nil {
		output.response = func(payload []byte) { confirms = addResponse(&written, payload) || confirms }
	}
	_ = readChunks(server, func(chunk []byte) error { // any error ends the connection
		confirms = false
		written.Reset()
		r.received.Add(int64(len(chunk)))
		err := output.scan(chunk)
		var synced *streamsync.Confirmation
		if confirms {
			synced = r.port.syncer.Urgent(written)
		}
		r.queue(chunk, synced, watch.take(), false)
		return err
	})
	r.mu.Lock()
	notice := r.notice
	r.mu.Unlock()
	r.queue(notice, nil, nil, true)
}

func (r *relay) queue(chunk []byte, synced *streamsync.Confirmation, holds []hold, last bool) {
	r.mu.Lock()
	added := 0
	for len(chunk) > 0 {
		if n := len(r.output); n == 0 || !r.output[n-1].accepts(synced) {
			r.output, added = append(r.output, pages.Get().(*page)), added+1
		}
		p := r.output[len(r.output)-1]
		p.holds, holds = append(p.holds, holds...), nil
		n := min(len(chunk), pageBytes-len(p.data))
		if p.data, chunk = append(p.data, chunk[:n]...), chunk[n:]; synced != nil {
			p.synced = synced
		}
	}
	if r.ended = last; added > 0 {
		r.port.hold(r, int64(added)*pageBytes)
	}
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// accepts reports whether output can be appended without delaying the page's acknowledgements by another sync.
func (p *page) accepts(synced *streamsync.Confirmation) bool {
	return len(p.data) < pageBytes && (synced == nil || p.synced == nil || p.synced == synced || p.synced.Succeeded())
}

// deliver writes the queued output to the client, in order.
func (r *relay) deliver(ctx context.Context, client net.Conn) error {
	for {
		p, err := r.next(ctx)
		if err == nil {
			err = runHolds(ctx, p.holds)
		}
		if err != nil {
			return err
		}
		_ = client.SetWriteDeadline(time.Now().Add(r.port.stall)) // the write fails too
		_, err = client.Write(p.data)
		p.data, p.synced, p.holds = p.data[:0], nil, nil
		pages.Put(p)
		if r.port.hold(r, -pageBytes); err != nil {
			return r.stalled(err)
		}
	}
}

// next waits for the next page that can be written. A page leaves the queue before its sync, so no later output delays it.
func (r *relay) next(ctx context.Context) (p *page, err error) {
	for {
		r.mu.Lock()
		ended := r.ended
		if len(r.output) > 0 {
			p, r.output[0], r.output = r.output[0], nil, r.output[1:]
		}
		r.mu.Unlock()
		switch {
		case p != nil && p.synced != nil:
			return p, r.port.syncer.Confirm(ctx, p.synced)
		case p != nil:
			return p, nil
		case ended:
			return nil, io.EOF
		}
		select {
		case <-r.wake:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

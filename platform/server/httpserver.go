package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/protocol/rpc"
)

// Limits of the HTTP port.
const (
	readHeaderLimit = 10 * time.Second
	maxHeaderBytes  = 64 << 10
)

// listen binds the HTTP port.
func (n *node) listen() (err error) {
	if n.listener, err = net.Listen("tcp", n.options.Listen); err != nil {
		return fmt.Errorf("cannot listen on %s: %w; if another server uses this address, specify a different address with --listen", n.options.Listen, err)
	}
	n.shutdown.add(stepHTTPPort, n.closePort)
	return nil
}

// closePort waits up to shutdownLimit for running requests.
func (n *node) closePort() error {
	if n.httpServer == nil {
		return n.listener.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownLimit)
	defer cancel()
	unused := time.AfterFunc(freshLimit, n.fresh.close)
	defer unused.Stop()
	if err := n.httpServer.Shutdown(ctx); err != nil {
		return n.httpServer.Close()
	}
	return nil
}

// serveHTTP starts serving handler on the HTTP port.
func (n *node) serveHTTP(handler http.Handler) error {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	n.httpServer = &http.Server{
		Handler: handler, Protocols: &protocols, ReadHeaderTimeout: readHeaderLimit, MaxHeaderBytes: maxHeaderBytes,
		// Errors of a single connection, mostly failed TLS handshakes, are visible to its client.
		ErrorLog: slog.NewLogLogger(n.log().Handler(), slog.LevelDebug), ConnState: n.fresh.note, ConnContext: rpc.WithPeer,
	}
	n.clients.Protect(n.httpServer, rpc.RejectClient)
	serve := n.httpServer.Serve
	if n.tls != nil {
		config, err := n.tls.ServerConfig()
		if err != nil {
			return err
		}
		n.httpServer.TLSConfig = config
		serve = func(l net.Listener) error { return n.httpServer.ServeTLS(l, "", "") }
	}
	n.tasks.Go(func() {
		if err := serve(n.listener); err != nil && !errors.Is(err, http.ErrServerClosed) {
			n.log().Error("the HTTP server stopped", "error", err)
		}
	})
	return nil
}

package server

import (
	"errors"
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

// serveHTTP starts serving handler on the HTTP port.
func (s *process) serveHTTP(handler http.Handler) error {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	s.http = &http.Server{
		Handler: handler, Protocols: &protocols, ReadHeaderTimeout: readHeaderLimit, MaxHeaderBytes: maxHeaderBytes,
		// Errors of a single connection, mostly failed TLS handshakes, are visible to its client.
		ErrorLog: slog.NewLogLogger(s.log().Handler(), slog.LevelDebug), ConnState: s.fresh.note, ConnContext: rpc.WithPeer,
	}
	s.clients.Protect(s.http, rpc.RejectClient)
	serve := s.http.Serve
	if s.tls != nil {
		config, err := s.tls.ServerConfig()
		if err != nil {
			return err
		}
		s.http.TLSConfig = config
		serve = func(l net.Listener) error { return s.http.ServeTLS(l, "", "") }
	}
	s.tasks.Go(func() {
		if err := serve(s.listener); err != nil && !errors.Is(err, http.ErrServerClosed) {
			s.log().Error("the HTTP server stopped", "error", err)
		}
	})
	return nil
}

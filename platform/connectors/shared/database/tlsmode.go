package database

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// defaultTLSMode returns the mode of a connection that sets none. Nobody can intercept loopback traffic, and local
// servers rarely have a certificate.
func (s *Server) defaultTLSMode(hasCA bool) string {
	hosts := []host{{name: s.Host}}
	if s.hosts != nil {
		hosts = s.hosts.hosts
	}
	if hasCA || slices.ContainsFunc(hosts, func(h host) bool { return !IsLoopback(h.name) }) {
		return tlsVerify
	}
	return tlsPrefer
}

// IsLoopback does not resolve names, because an attacker on the network could choose the answer.
func IsLoopback(name string) bool {
	ip, err := netip.ParseAddr(name)
	return strings.EqualFold(name, "localhost") || err == nil && ip.IsLoopback()
}

// ExplainCertificate returns an error with the fix if the server's certificate was rejected, and otherwise nil. The error
// is transient, because a certificate can be renewed.
func (s *Server) ExplainCertificate(err error) error {
	invalid, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return nil
	}
	return &connector.Fault{Err: err, Text: fmt.Sprintf("cannot verify the certificate of the database at %s: %v; set the ca option to its CA certificate and "+
		"connect to a host name in the certificate, or set sslmode to require to skip the verification", s.Address(), invalid.Err)}
}

// MissingTLS returns the error for a server that offers no TLS although the mode requires it.
func (s *Server) MissingTLS(err error) error {
	return connector.Permanentf(err, "the database at %s does not support TLS; set sslmode to prefer to allow plaintext, or enable TLS on the server "+
		"and set the ca option to its CA certificate", s.Address())
}

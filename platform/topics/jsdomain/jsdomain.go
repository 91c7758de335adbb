// Package jsdomain addresses the JetStream API in the domain that is set for a NATS connection; see ADR 123.
//
// NATS does not forward $JS.API requests over leaf node connections. JetStream on the other side responds at
// $JS.DOMAIN.API instead. Use New and Subject for every JetStream request, so that none of them reaches another domain.
package jsdomain

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"unicode"
	"weak"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// domains maps a weak.Pointer[nats.Conn] to its domain, because a connection has no field for application data.
var domains sync.Map

// Validate returns an error unless domain is empty or a valid domain name, which is a single token of a subject.
func Validate(domain string) error {
	if strings.ContainsAny(domain, ".*>") || strings.ContainsFunc(domain, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
		return fmt.Errorf("invalid JetStream domain %q: the name must not contain whitespace, '.', '*' or '>'", domain)
	}
	return nil
}

// Set sets the domain of a new connection. Without a domain, requests go to the JetStream of the connected server.
func Set(nc *nats.Conn, domain string) {
	if domain == "" {
		return
	}
	key := weak.Make(nc)
	domains.Store(key, domain)
	runtime.AddCleanup(nc, func(key weak.Pointer[nats.Conn]) { domains.Delete(key) }, key)
}

// Of returns the domain that was set for a connection, or an empty string.
func Of(nc *nats.Conn) string {
	value, _ := domains.Load(weak.Make(nc))
	domain, _ := value.(string)
	return domain
}

// Remote reports whether requests cross a leaf node connection.
func Remote(nc *nats.Conn) bool {
	domain := Of(nc)
	return domain != "" && domain != nc.ConnectedDomain()
}

// MayBeClustered reports whether JetStream may have several servers. The connected server has no information about a remote
// domain, and a single leaf node reports a cluster name, so the caller must handle a rejected replica count.
func MayBeClustered(nc *nats.Conn) bool { return nc.ConnectedClusterName() != "" || Remote(nc) }

// New returns a JetStream client for the connection's domain.
func New(nc *nats.Conn) (jetstream.JetStream, error) {
	if domain := Of(nc); domain != "" {
		return jetstream.NewWithDomain(nc, domain)
	}
	return jetstream.New(nc)
}

// Subject returns the subject of an API call, such as "STREAM.NAMES", in the connection's domain.
func Subject(nc *nats.Conn, call string) string {
	if domain := Of(nc); domain != "" {
		return "$JS." + domain + ".API." + call
	}
	return jetstream.DefaultAPIPrefix + call
}

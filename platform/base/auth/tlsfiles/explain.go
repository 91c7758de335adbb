package tlsfiles

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// alerts are what the other side says by TLS of the certificate that it was shown,
// in the words of crypto/tls, which has no type for them.
var alerts = []struct{ says, text, hint string }{
	{"certificate required", "the server requires a client certificate, but none was sent", "specify one with --tls-cert FILE --tls-key FILE, or WEIR_TLS_CERT and WEIR_TLS_KEY"},
	{"expired certificate", "the server reports that the client certificate has expired", "renew the certificate in --tls-cert"},
	{"unknown certificate authority", "the server does not trust the issuer of the client certificate", "use a certificate issued by a CA in the server's --tls-client-ca"},
	{"bad certificate", "the server rejected the client certificate", "use a client certificate issued by a CA in the server's --tls-client-ca"},
	{"unsupported certificate", "the server does not support this type of client certificate", "use a client certificate (extended key usage: client authentication)"},
	{"protocol version not supported", "the server supports none of this program's TLS versions", "TLS 1.2 or later is required"},
}

// Problem is why two sides could not agree on a connection, with what to do.
type Problem struct {
	text, hint string
	err        error
}

func (p *Problem) Error() string { return p.text }

// Unwrap gives what was reported.
func (p *Problem) Unwrap() error { return p.err }

// Hint is what to do next.
func (p *Problem) Hint() string { return p.hint }

// probeLimit bounds how long Why waits for the other side's word.
const probeLimit = 2 * time.Second

// Why finds out whether TLS is at fault in an error of a connection to an address;
// nil if not. Since TLS 1.3 a server judges its caller's certificate when the caller
// is writing already, whose write may fail before the verdict is read. So if the
// error does not tell, another connection is made that only listens.
func (k *Keeper) Why(ctx context.Context, address string, err error) *Problem {
	if p := Explain(address, err); p != nil {
		return p
	}
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	conn, err := k.Dialer(new(net.Dialer), protocols...)(ctx, "tcp", address)
	if err != nil {
		return Explain(address, err)
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetReadDeadline(deadline) // a connection that is gone says so when it is read
	if _, err = conn.Read(make([]byte, 1)); err == nil {
		return nil
	}
	return Explain(address, err)
}

// Explain finds out of an error of a connection whether TLS is at fault; nil if not.
// Host is what was dialled.
func Explain(host string, err error) *Problem {
	say := func(hint, format string, args ...any) *Problem {
		return &Problem{host + ": " + fmt.Sprintf(format, args...), hint, err}
	}
	var invalid x509.CertificateInvalidError
	var unknown x509.UnknownAuthorityError
	var name x509.HostnameError
	var header tls.RecordHeaderError
	var remote *net.OpError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired && invalid.Cert != nil:
		const hint = "renew the certificate, which a Weir server reloads without a restart; if it is valid, check this machine's clock"
		if from := invalid.Cert.NotBefore; time.Now().Before(from) {
			return say(hint, "the server certificate is not valid before %s", from.UTC().Format(time.RFC3339))
		}
		return say(hint, "the server certificate expired at %s", invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
	case errors.As(err, &invalid):
		return say("check that the certificate allows server authentication and that its chain is complete", "the server certificate is invalid: %v", invalid)
	case errors.As(err, &unknown):
		return say("if this is the intended server, specify its CA certificate with --tls-ca FILE or WEIR_TLS_CA", "the server certificate is signed by an unknown authority")
	case errors.As(err, &name):
		return say("connect by a host name that the certificate lists, or add this name to the certificate", "the server certificate is only valid for %s", namesOf(name.Certificate))
	case errors.As(err, &header) && strings.HasPrefix(string(header.RecordHeader[:]), "HTTP"), strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		return say("use http://, or start the server with --tls-cert and --tls-key", "the server does not use TLS")
	case errors.As(err, &remote) && remote.Op == "remote error":
		for _, a := range alerts {
			if strings.Contains(remote.Err.Error(), a.says) {
				return say(a.hint, "%s", a.text)
			}
		}
		return say("see the server's log for details", "the server aborted the TLS handshake: %v", remote.Err)
	}
	return nil
}

// SpeaksTLS says that a side was called without TLS and wants it.
func SpeaksTLS(host string) *Problem {
	return &Problem{host + ": the server requires TLS, but the request used plain HTTP", "use https:// in the server address", nil}
}

// namesOf lists what a certificate is for.
func namesOf(c *x509.Certificate) string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return "an empty list of host names"
	}
	return strings.Join(names, ", ")
}

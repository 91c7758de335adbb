package rpc

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/problem"
)

// Guard checks every request to the HTTP port of every role, before routing and forwarding. It rejects the requests of
// other sites' web pages, and recognizes the owner: the user who runs a server without --auth on, and needs no token.
//
// A browser runs as the owner, so the owner's access is safe only together with the checks of Host and Origin.
type Guard struct {
	Mode auth.Mode
	// Advertised is an address of this server whose host need not be a loopback name. It can be empty.
	Advertised string
	// LocalToken identifies the owner if the connection does not. It can be empty.
	LocalToken string
	// VerifiesTokens is set if a Gate in this process checks the other tokens.
	VerifiesTokens bool
}

type (
	peerKey  struct{}
	ownerKey struct{}
)

// WithPeer is an http.Server.ConnContext that lets a Guard identify the user of a connection.
func WithPeer(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, peerKey{}, sync.OnceValue(func() bool { return localuser.IsOwner(conn) }))
}

// FromOwner reports whether a Guard has attributed a request to the owner.
func FromOwner(ctx context.Context) bool { return ctx.Value(ownerKey{}) != nil }

// Wrap returns a handler that passes the admitted requests to next.
func (g Guard) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := cmp.Or(g.checkHost(r), g.checkOrigin(r)); err != nil {
			refuse(w, r, err)
			return
		}
		if g.Mode != auth.ModeOn {
			r = g.identifyOwner(r)
		}
		next.ServeHTTP(w, r)
	})
}

// checkHost prevents DNS rebinding, in which a page's own host name resolves to this machine. Only Host reveals it,
// because browsers send neither Origin nor Sec-Fetch-Site with such a GET. A token or signature is proof enough under any name.
func (g Guard) checkHost(r *http.Request) error {
	header := r.Header.Get("Authorization")
	hasToken := g.VerifiesTokens && header != "" || auth.ShowsKey(header, g.LocalToken)
	if g.Mode == auth.ModeOn || g.ownsHost(r) || hasToken || isWebhook(r) {
		return nil
	}
	return problem.Hint(problem.Refuse(auth.ErrDenied, "this server accepts requests without a token only for localhost, not for %.200q", host(r.Host)),
		"use localhost or 127.0.0.1 in the URL, or start the server with --auth on")
}

func isWebhook(r *http.Request) bool {
	id, ok := strings.CutPrefix(r.URL.Path, auth.WebhooksPath)
	return ok && r.Method == http.MethodPost && !strings.Contains(id, "/")
}

func (g Guard) ownsHost(r *http.Request) bool {
	name := strings.ToLower(strings.Trim(host(r.Host), "[]"))
	if ip, err := netip.ParseAddr(name); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		return true
	}
	if r.TLS != nil { // the browser has verified the name against the certificate
		return true
	}
	return name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost") || strings.EqualFold(name, host(g.Advertised))
}

var crossOrigin = http.NewCrossOriginProtection()

// checkOrigin prevents cross-site request forgery. Without --auth on, it also rejects reads other than following a link.
func (g Guard) checkOrigin(r *http.Request) error {
	if r.Header.Get("Origin") == "" && r.Header.Get("Sec-Fetch-Site") == "" {
		return nil
	}
	// Another site cannot set X-Forwarded-Host, because the header requires a preflight request.
	checked := &http.Request{Method: r.Method, URL: r.URL, Header: r.Header, Host: cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host)}
	if g.Mode != auth.ModeOn && r.Header.Get("Sec-Fetch-Dest") != "document" {
		checked.Method = http.MethodPost
	}
	if err := crossOrigin.Check(checked); err != nil {
		return problem.Hint(problem.Refuse(auth.ErrDenied, "%w", err), "to let a web page use the routes under /v1/, list its origin in --cors-origin")
	}
	return nil
}

// identifyOwner marks the requests of the owner. It removes the local token, which no other process accepts.
func (g Guard) identifyOwner(r *http.Request) *http.Request {
	marked := context.WithValue(r.Context(), ownerKey{}, true)
	if auth.ShowsKey(r.Header.Get("Authorization"), g.LocalToken) {
		r = r.Clone(marked)
		r.Header.Del("Authorization")
		return r
	}
	peerIsOwner, known := r.Context().Value(peerKey{}).(func() bool)
	if known && r.Header.Get(forwarded) != forGuest && g.ownsHost(r) && peerIsOwner() {
		return r.WithContext(marked)
	}
	return r
}

// The values of the header forwarded. The receiver sees the connection of the forwarding process, and must not attribute
// a guest's request to the user of that process.
const (
	forOwner = "1"
	forGuest = "guest"
)

// MarkForwarded marks a request that this process sends on behalf of a caller.
func MarkForwarded(header http.Header, owner bool) {
	header.Set(forwarded, forGuest)
	if owner {
		header.Set(forwarded, forOwner)
	}
}

// Forwarder is the transport of forwarded requests. It adds the receiver's local token to those of the owner.
type Forwarder struct{ Next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (f Forwarder) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get(forwarded) == forOwner {
		return localuser.Transport(f).RoundTrip(r)
	}
	return f.Next.RoundTrip(r)
}

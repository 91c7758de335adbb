package rpc

import (
	"context"
	"crypto/sha256"
	"net/http"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/rpcretry"
)

const (
	// maxKnownCallers limits the credentials whose tenants a forwarding process remembers.
	maxKnownCallers = 16 << 10
	// maxUnverifiedBytes is the largest body with unknown credentials that is buffered for a retry. Larger ones are streamed,
	// so that the leader sees the credentials immediately.
	maxUnverifiedBytes = 16 << 10
)

// caller identifies everything that determines the tenant of a request.
type caller struct {
	digest [sha256.Size]byte
	owner  bool
}

type callerKey struct{}

// callerTenants remembers which tenants the leader has reported for credentials. A request with unknown credentials counts
// as unauthenticated until the leader responds.
type callerTenants struct {
	mu    sync.Mutex // guards known
	known map[caller]admission.Tenant
}

// forward applies the limits to a request, and passes it to a proxy that calls learn.
func (c *callerTenants) forward(w http.ResponseWriter, r *http.Request, proxy http.Handler) {
	tenant := admission.Unauthenticated
	if !auth.AccessTo(r.URL.Path).Open() {
		service, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		who := caller{sha256.Sum256([]byte(r.Header.Get("Authorization") + "\n" + service + "\n" + namespaceParameter(r))), FromOwner(r.Context())}
		c.mu.Lock()
		tenant = c.known[who]
		c.mu.Unlock()
		r = r.WithContext(context.WithValue(r.Context(), callerKey{}, who))
	}
	if admission.Admit(r, tenant) != nil {
		return
	}
	if tenant == admission.Unauthenticated && r.ContentLength > maxUnverifiedBytes {
		r = r.WithContext(r.Context())
		r.ContentLength = -1
	}
	if r.ContentLength < 0 || r.ContentLength > rpcretry.MaxKept {
		admission.HoldBody(r, 0)
	}
	proxy.ServeHTTP(w, r)
}

// learn applies the tenant that the leader's response names.
func (c *callerTenants) learn(response *http.Response) error {
	tenant := parseTenant(response.Header.Get(headerTenant))
	response.Header.Del(headerTenant)
	who, ok := response.Request.Context().Value(callerKey{}).(caller)
	if !ok {
		return nil
	}
	c.mu.Lock()
	if tenant != admission.Unauthenticated {
		if c.known == nil || len(c.known) == maxKnownCallers {
			c.known = map[caller]admission.Tenant{}
		}
		c.known[who] = tenant
	} else if response.StatusCode == http.StatusUnauthorized {
		delete(c.known, who)
	}
	c.mu.Unlock()
	// The request may have taken effect, so only a stream can still be rejected.
	if tenant == admission.Unauthenticated || response.ContentLength >= 0 {
		return nil
	}
	return admission.Admit(response.Request, tenant)
}

package embednats

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// minPruneSize is the number of tracked clients below which closed connections are not searched for.
const minPruneSize = 1024

// Grant is what the holder of a token can do on the client port.
type Grant struct {
	Namespace          string   // shares the connections of the port with others; empty: all namespaces
	User               string   // shown in the server log
	Publish, Subscribe []string // subject patterns
	Expires            time.Time
	// Inbox is the prefix of all subjects to which the holder can have responses and records sent. Empty allows any.
	Inbox string
	// ConsumerOwner, if set, restricts a holder with an Inbox to the consumers that have this owner.
	ConsumerOwner string
}

// Authorizer returns the grant for a token, or nil if the token is not valid.
type Authorizer func(token string) *Grant

func (g *Grant) user() *server.User {
	only := func(subjects []string) *server.SubjectPermission {
		if len(subjects) == 0 { // NATS would allow everything
			return &server.SubjectPermission{Deny: []string{">"}}
		}
		return &server.SubjectPermission{Allow: subjects}
	}
	return &server.User{Username: g.User, Permissions: &server.Permissions{Publish: only(g.Publish), Subscribe: only(g.Subscribe)}}
}

// inProcess reports whether a connection comes from Connect or Pipe. Those of the client port have their client's address.
func inProcess(c server.ClientAuthentication) bool {
	address := c.RemoteAddress()
	return address != nil && address.Network() == "pipe"
}

// tokenAuth admits network clients by token, and tracks them so that their grants can change.
type tokenAuth struct {
	port *clientPort

	mu        sync.Mutex
	server    *server.Server
	authorize Authorizer
	clients   map[uint64]*tokenClient
	pruneAt   int
}

type tokenClient struct {
	conn  server.ClientAuthentication
	token string
	grant *Grant
}

// attach replaces the server, and forgets its clients.
func (a *tokenAuth) attach(s *server.Server) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.server = s
	clear(a.clients)
}

// Check implements server.Authentication.
func (a *tokenAuth) Check(c server.ClientAuthentication) bool {
	if inProcess(c) {
		return true
	}
	relay := a.port.relay(c.GetID())
	if relay == nil || relay.granted == nil {
		return relay != nil
	}
	id, token := c.GetID(), cmp.Or(c.GetOpts().Token, c.GetOpts().Password)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.authorize == nil {
		a.disconnect(id) // without an authorization error, after which clients stop reconnecting
		return false
	}
	grant := a.authorize(token)
	if known := a.clients[id]; grant == nil || known != nil && known.token != token {
		return false
	}
	if !a.port.login(relay, grant.Namespace) {
		a.disconnect(id)
		return false
	}
	user := grant.user()
	user.ConnectionDeadline = grant.Expires
	c.RegisterUser(user)
	select {
	case relay.granted <- grant:
	default: // the client has repeated its CONNECT
	}
	if a.clients[id] = (&tokenClient{c, token, grant}); len(a.clients) > a.pruneAt {
		a.prune()
	}
	return true
}

func (a *tokenAuth) prune() {
	maps.DeleteFunc(a.clients, func(id uint64, _ *tokenClient) bool { return a.server.GetClient(id) == nil })
	a.pruneAt = max(2*len(a.clients), minPruneSize)
}

func (a *tokenAuth) disconnect(id uint64) {
	delete(a.clients, id)
	_ = a.server.DisconnectClientByID(id) // fails if the client has already left
}

// SetAuthorizer applies authorize to new and connected clients, and disconnects rejected clients. It requires
// Options.RequireTokens.
func (s *Server) SetAuthorizer(authorize Authorizer) {
	a := s.auth
	a.mu.Lock()
	defer a.mu.Unlock()
	a.authorize = authorize
	a.prune()
	grants := map[string]*Grant{}
	for id, c := range a.clients {
		grant, known := grants[c.token]
		if !known {
			grant = authorize(c.token)
			grants[c.token] = grant
		}
		switch {
		case grant == nil || !slices.Equal(grant.Subscribe, c.grant.Subscribe): // NATS checks a subscription only when it starts
			a.disconnect(id)
		case !slices.Equal(grant.Publish, c.grant.Publish):
			c.grant = grant
			c.conn.RegisterUser(grant.user())
		}
	}
}

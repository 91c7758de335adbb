package embednats

import "errors"

var (
	errPortFull      = errors.New("the NATS port has reached its limit of connections, and this client has not logged in")
	errNamespaceFull = errors.New("the client's namespace has as many connections as the NATS port has left")
)

// makeRoom disconnects the client that has gone the longest without logging in, and reports whether there was one. The lock
// is held.
func (p *clientPort) makeRoom() bool {
	oldest := p.anonymous.Front()
	if oldest == nil {
		return false
	}
	r := oldest.Value.(*relay)
	r.end(errPortFull)
	p.drop(r)
	return true
}

// login counts a client toward its namespace, and reports whether it can stay. A namespace can have at most as many
// connections as are left for others. The empty namespace is for the clients that have access to all.
func (p *clientPort) login(r *relay, namespace string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.anonymous == nil || !p.relays[r] {
		return p.relays[r]
	}
	if left := p.maxClients - (len(p.relays) - p.anonymous.Len()); namespace != "" && p.namespaces[namespace] >= left-1 {
		r.end(errNamespaceFull)
		return false
	}
	p.anonymous.Remove(r.anonymous)
	r.anonymous, r.namespace = nil, namespace
	p.namespaces[namespace]++
	return true
}

// logout undoes add and login. The lock is held.
func (p *clientPort) logout(r *relay) {
	if r.anonymous != nil {
		p.anonymous.Remove(r.anonymous)
	} else if r.granted != nil {
		if p.namespaces[r.namespace]--; p.namespaces[r.namespace] == 0 {
			delete(p.namespaces, r.namespace)
		}
	}
}

package server

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/upgrade"
	"github.com/weirstream/weir/platform/topics/embednats"
)

// natsPath is where a controller with an embedded NATS takes its cluster's
// connections to it, by an upgrade to natsProtocol.
const (
	natsPath     = auth.InternalPath + "nats"
	natsProtocol = "weir-nats"
)

// reachNATS connects to the embedded NATS of the controller, through its API's port.
func (c *controllerClient) reachNATS() (*nats.Conn, error) {
	conn, err := nats.Connect("nats://weir", append(embednats.Patient("weir"), nats.SetCustomDialer(&natsDialer{c}), nats.SkipHostLookup())...)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to NATS through the controller: %w", err)
	}
	return conn, nil
}

// natsDialer dials whatever controller is known to lead.
type natsDialer struct{ client *controllerClient }

// Dial opens a tunnel; the address is of no account.
func (d *natsDialer) Dial(string, string) (net.Conn, error) {
	leader, err := url.Parse(d.client.URL() + natsPath)
	if err != nil {
		return nil, err
	}
	token := d.client.secret()
	if token == "" {
		token, leader = localuser.FindToken(leader)
	}
	return upgrade.Dial(context.Background(), upgrade.Target{
		URL: leader.String(), Protocol: natsProtocol, Header: http.Header{"Authorization": {auth.Bearer(token)}},
		TLS: d.client.trust.PeerConfig(leader.Hostname(), "http/1.1"),
	})
}

// tunnelNATS serves such connections.
func (b *broker) tunnelNATS(w http.ResponseWriter, r *http.Request) {
	inside, err := b.embedded.Pipe()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	outside, err := upgrade.Accept(w, r, natsProtocol)
	if err != nil {
		_ = inside.Close()
		return
	}
	embednats.Join(inside, outside)
}

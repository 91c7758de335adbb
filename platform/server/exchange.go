package server

import (
	"context"
	"crypto/tls"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/exchange/remote"
	"github.com/weirstream/weir/platform/engine/worker"
)

// farExchange is the exchange with other workers over the network.
type farExchange struct {
	hub     *remote.Hub
	options remote.Options
	trust   *tlsfiles.Keeper // nil without TLS
}

// Open implements worker.Exchange.
func (x farExchange) Open(a remote.Attempt, inlets map[remote.Channel]remote.Inlet, failed func(error)) func() {
	return x.hub.Open(a, inlets, failed)
}

// Dial implements worker.Exchange.
func (x farExchange) Dial(ctx context.Context, to worker.Peer, a remote.Attempt) (worker.Link, error) {
	options := x.options
	if x.trust != nil {
		options.TLS = func() *tls.Config { return x.trust.PeerConfig(hostOf(to.Address), "http/1.1") }
	}
	l, err := remote.NewDialer(options).Dial(ctx, to.Address, to.Epoch, a)
	if err != nil {
		return nil, err
	}
	return farLink{l}, nil
}

type farLink struct{ *remote.Link }

// Channel implements worker.Link.
func (l farLink) Channel(c remote.Channel, s *schema.Schema) runtime.Sender {
	return l.Link.Channel(c, s)
}

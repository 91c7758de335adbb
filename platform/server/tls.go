package server

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

// renewWithin is how long before its end a certificate is worth a word.
const renewWithin = 14 * 24 * time.Hour

// openTLS reads the files of TLS; nil without any.
func openTLS(o *Options) (*tlsfiles.Keeper, error) {
	if !o.TLS.Any() {
		return nil, nil
	}
	if o.TLS.Cert == "" {
		return nil, fmt.Errorf("--tls-client-ca requires a server certificate: specify --tls-cert and --tls-key")
	}
	k, err := tlsfiles.Open(o.TLS, o.Log.With("part", "tls"))
	if err != nil {
		return nil, err
	}
	if until := k.State().Expires; until.Before(o.Clock()) {
		o.Log.Warn("the server certificate has expired; clients will reject it until it is renewed", "file", o.TLS.Cert, "expired", until)
	}
	return k, nil
}

// keepTLS looks after the files.
func (n *node) keepTLS(ctx context.Context) {
	if n.tls != nil {
		n.tasks.Go(func() { n.tls.Run(ctx) })
	}
	if n.trust != nil {
		n.tasks.Go(func() { n.trust.Run(ctx) })
	}
}

// checkTLS looks at the certificate in use and at newer files.
func checkTLS(k *tlsfiles.Keeper, clock func() time.Time) rpc.Check {
	return rpc.Check{Name: "tls", Do: func(context.Context) ([]rpc.Finding, error) {
		if k == nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: "not enabled"}}, nil
		}
		state := k.State()
		var found []rpc.Finding
		if state.Problem != nil {
			found = append(found, rpc.Finding{Severity: rpc.Error, Text: "cannot load the new TLS files: " + state.Problem.Error(), Hint: "replace the TLS files with valid ones; the server checks for new files every few seconds"})
		}
		const hint = "renew the certificate in --tls-cert; it is reloaded without a restart"
		until := state.Expires.UTC().Format(time.RFC3339)
		switch left := state.Expires.Sub(clock()); {
		case left <= 0:
			found = append(found, rpc.Finding{Severity: rpc.Error, Text: "the certificate expired at " + until, Hint: hint})
		case left < renewWithin:
			found = append(found, rpc.Finding{Severity: rpc.Warning, Text: "the certificate expires at " + until, Hint: hint})
		case len(found) == 0:
			found = []rpc.Finding{{Severity: rpc.OK, Text: "the certificate is valid until " + until}}
		}
		return found, nil
	}}
}

package all

import (
	"context"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// Endpoints returns the environment of endpoint clients, which have the same limits and secrets as connectors.
func (env Environment) Endpoints(ctx context.Context) endpoint.Env {
	e := env.env(ctx)
	warn := func(warning string) {
		e.Log.Warn(warning)
		if listener := connector.WarningListener(ctx); listener != nil {
			listener(warning)
		}
	}
	return endpoint.Env{
		Dial: e.Dial, Proxy: e.Proxy, Warn: warn,
		Signer: func(aws endpoint.AWS) (endpoint.Signer, error) { return awsSigner(ctx, e, aws) },
		Secret: func(namespace, name string) (string, error) { return env.secret(ctx, namespace, name) },
	}
}

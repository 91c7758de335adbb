package rpcretry

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"
)

// Interceptor returns an interceptor that retries calls that were rejected with Header.
func Interceptor() connect.Interceptor { return connect.UnaryInterceptorFunc(repeated) }

func repeated(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		for begun := time.Now(); ; {
			answer, err := next(ctx, r)
			var refusal *connect.Error
			if !errors.As(err, &refusal) || refusal.Meta().Get(Header) == "" || time.Since(begun) > Limit {
				return answer, err
			}
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return answer, err
			}
		}
	}
}

package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

var pendingRetry = backoff.Policy{Initial: sameLook, Max: 30 * time.Second}

// pendingReader keeps the position of a partition that does not exist, and reads the partition once it does.
type pendingReader struct {
	open    func(context.Context) (connector.Reader, error)
	at      connector.Position
	warning string // reported by the first fetch, which also lets the split become idle
	reader  connector.Reader
}

// Next implements connector.Reader.
func (r *pendingReader) Next(ctx context.Context) (connector.Fetch, error) {
	if warning := r.warning; warning != "" {
		r.warning = ""
		return connector.Fetch{After: r.at, Drained: true, Warning: warning}, nil
	}
	for retry := pendingRetry.Start(); r.reader == nil; {
		if !retry.Wait(ctx) {
			return connector.Fetch{}, ctx.Err()
		}
		var err error
		if r.reader, err = r.open(ctx); err != nil && !kerr.IsRetriable(err) {
			return connector.Fetch{}, err
		}
	}
	return r.reader.Next(ctx)
}

// Position implements connector.Reader.
func (r *pendingReader) Position() connector.Position {
	if r.reader == nil {
		return r.at
	}
	return r.reader.Position()
}

// Close implements connector.Reader.
func (r *pendingReader) Close() error {
	if r.reader == nil {
		return nil
	}
	return r.reader.Close()
}

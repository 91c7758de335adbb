package server

import (
	"context"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/engine/worker"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// findSecret gives a value to a connector that opens. From then on the value is
// taken out of whatever this process says.
func (e *executor) findSecret(ctx context.Context, namespace, name string) (string, error) {
	value, err := e.cluster.openSecret(ctx, namespace, name)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return "", fmt.Errorf("secret %s not found in namespace %s (create it with weir secret set %s): %w", name, namespace, name, connector.ErrPermanent)
	case errors.Is(err, secrets.ErrKey), errors.Is(err, secrets.ErrDamaged):
		return "", fmt.Errorf("%w: %w", err, connector.ErrPermanent)
	case connect.CodeOf(err) == connect.CodePermissionDenied:
		return "", fmt.Errorf("cannot read secret %s: %w; %s", name, err, workerTokenHint)
	case err != nil:
		return "", fmt.Errorf("cannot read secret %s: %w", name, err)
	}
	e.hidden.Hide(string(value))
	return string(value), nil
}

const workerTokenHint = "create a token with weir token create --role worker, and restart the worker with it"

// warnIfSecretsAreDenied warns a worker that joins with an admin token, which deliberately cannot read secrets. The
// controller authorizes a request before it looks up the name, so the check does not read a secret.
func (c *controllerClient) warnIfSecretsAreDenied(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	if _, err := c.OpenSecret(ctx, "", ""); connect.CodeOf(err) == connect.CodePermissionDenied {
		c.log().Warn("this worker's token cannot read secrets, so pipelines that use secrets will fail on this worker; " + workerTokenHint)
	}
}

// discreet is a reporter that takes secrets out of what it reports.
type discreet struct {
	worker.Reporter
	hidden *secrets.Redactor
}

// Failed implements worker.Reporter.
func (d discreet) Failed(f worker.Failure) {
	f.Err = d.hidden.Error(f.Err)
	d.Reporter.Failed(f)
}

// Stuck implements worker.Reporter.
func (d discreet) Stuck(uid string, attempt, checkpoint uint64, text string) {
	d.Reporter.Stuck(uid, attempt, checkpoint, d.hidden.Text(text))
}

package server

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/record/connector"
)

// findReach returns the access rules for connectors that are opened with ctx.
func (e *executor) findReach(ctx context.Context) (*allowlist.Limits, error) {
	who := connector.CallerOf(ctx)
	l, err := e.cluster.namespaceLimits(ctx, connector.Caller{PipelineUID: who.PipelineUID, Namespace: who.Namespace})
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(who.PipelineUID, cluster.ReadTokenQueryUID) {
		l = l.ForReadToken()
	}
	if strings.HasPrefix(who.PipelineUID, cluster.OfflineQueryUID) {
		l = l.Offline()
	}
	if slices.Contains(e.options.ShareCredentials, l.Namespace()) {
		l = l.ShareCredentials()
	}
	return l.Protect(e.protected()), nil
}

// authorizeFile returns an error if a pipeline's remote functions may not use a TLS file. Without authentication they
// are not subject to namespace limits.
func (e *executor) authorizeFile(uid, path string) error {
	if !e.authenticated() {
		return nil
	}
	l, err := e.findReach(connector.For(context.Background(), connector.Caller{PipelineUID: uid}))
	if err == nil {
		_, err = l.File(path)
	}
	return err
}

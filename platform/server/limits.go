package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/record/connector"
)

// reachKept is how long a worker caches the namespace limits that it received from the controllers.
const reachKept = 10 * time.Second

// reaches caches the limits that a worker without a catalog has requested.
type reaches struct {
	mu    sync.Mutex // guards what follows
	known map[connector.Caller]known
}

type known struct {
	limits *allowlist.Limits
	until  time.Time
}

// findReach returns the access rules for connectors that are opened with ctx.
func (s *process) findReach(ctx context.Context) (*allowlist.Limits, error) {
	who := connector.CallerOf(ctx)
	l, err := s.namespaceLimits(ctx, connector.Caller{PipelineUID: who.PipelineUID, Namespace: who.Namespace})
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(who.PipelineUID, cluster.ReadTokenQueryUID) {
		l = l.ForReadToken()
	}
	if strings.HasPrefix(who.PipelineUID, cluster.OfflineQueryUID) {
		l = l.Offline()
	}
	if slices.Contains(s.options.ShareCredentials, l.Namespace()) {
		l = l.ShareCredentials()
	}
	return l.Protect(s.protected()), nil
}

// authorizeFile returns an error if a pipeline's remote functions may not use a TLS file. Without authentication they
// are not subject to namespace limits.
func (s *process) authorizeFile(uid, path string) error {
	if !s.authenticated() {
		return nil
	}
	l, err := s.findReach(connector.For(context.Background(), connector.Caller{PipelineUID: uid}))
	if err == nil {
		_, err = l.File(path)
	}
	return err
}

// namespaceLimits reads a namespace's limits from the catalog, or requests them from the controllers.
func (s *process) namespaceLimits(ctx context.Context, who connector.Caller) (*allowlist.Limits, error) {
	if s.node != nil {
		namespace, l, err := cluster.ReachOf(s.node.View(), who.Namespace, who.PipelineUID)
		if err == nil {
			return allowlist.Parse(namespace, l.Hosts, l.Folders)
		}
		if s.client == nil || s.node.Leads() { // a follower's catalog may not contain the pipeline yet
			return nil, err
		}
	}
	s.reaches.mu.Lock()
	defer s.reaches.mu.Unlock()
	if k, ok := s.reaches.known[who]; ok && time.Now().Before(k.until) {
		return k.limits, nil
	}
	ctx, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	r, err := s.client.FindReach(ctx, who.Namespace, who.PipelineUID)
	if err != nil {
		return nil, fmt.Errorf("cannot look up the limits of the namespace: %w", err)
	}
	l, err := allowlist.Parse(r.GetNamespace(), r.GetHosts(), r.GetFolders())
	if err != nil {
		return nil, err
	}
	now := time.Now()
	for w, k := range s.reaches.known { // mostly entries of deleted pipelines
		if now.After(k.until) {
			delete(s.reaches.known, w)
		}
	}
	if s.reaches.known == nil {
		s.reaches.known = map[connector.Caller]known{}
	}
	s.reaches.known[who] = known{l, now.Add(reachKept)}
	return l, nil
}

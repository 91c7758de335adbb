package server

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/allowlist"
)

// reachKept is for how long a worker believes what controllers have said of a namespace's limits.
const reachKept = 10 * time.Second

// reaches are the limits that a worker without a catalog has asked for.
type reaches struct {
	mu    sync.Mutex // guards what follows
	known map[connector.Who]known
}

type known struct {
	limits *allowlist.Limits
	until  time.Time
}

// findReach gives what connectors may reach that are opened with a context.
func (s *process) findReach(ctx context.Context) (*allowlist.Limits, error) {
	who := connector.WhoOf(ctx)
	if s.node != nil {
		namespace, l := cluster.ReachOf(s.node.View(), who.Namespace, who.PipelineUID)
		return allowlist.Parse(namespace, l.Hosts, l.Folders)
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
		return nil, fmt.Errorf("ask what the namespace may reach: %w", err)
	}
	l, err := allowlist.Parse(r.GetNamespace(), r.GetHosts(), r.GetFolders())
	if err != nil {
		return nil, err
	}
	now := time.Now()
	for w, k := range s.reaches.known { // of pipelines that have gone, mostly
		if now.After(k.until) {
			delete(s.reaches.known, w)
		}
	}
	if s.reaches.known == nil {
		s.reaches.known = map[connector.Who]known{}
	}
	s.reaches.known[who] = known{l, now.Add(reachKept)}
	return l, nil
}

package workflows

import (
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/service/diagnose"
)

// maxGraphSize limits the blocking calls of a callGraph, and also its suspended addresses.
const maxGraphSize = 200_000

// callGraph has the handlers that only a reply can resume.
type callGraph struct {
	blocked   map[string]blockedHandler // by address
	suspended map[string]bool
	calls     int
}

type blockedHandler struct {
	callees []string
	since   int64
}

func (g *callGraph) add(w Workflow) {
	if len(g.suspended) < maxGraphSize {
		g.suspended[w.Address.String()] = true
	}
	if len(w.BlockedBy) > 0 && g.calls < maxGraphSize {
		g.blocked[w.Address.String()], g.calls = blockedHandler{w.BlockedBy, w.BlockedSince}, g.calls+len(w.BlockedBy)
	}
}

// cycle returns the calls of a cycle, or nil.
func (g *callGraph) cycle() []diagnose.WorkflowCall {
	const finished = -1
	var path []diagnose.WorkflowCall
	depth := map[string]int{}
	var search func(caller string) []diagnose.WorkflowCall
	search = func(caller string) []diagnose.WorkflowCall {
		if at, seen := depth[caller]; seen && at == finished {
			return nil
		} else if seen {
			return path[at:]
		}
		at, h := len(path), g.blocked[caller]
		depth[caller] = at
		for _, callee := range h.callees {
			path = append(path[:at], diagnose.WorkflowCall{Caller: caller, Callee: callee, Since: time.UnixMicro(h.since)})
			if found := search(callee); found != nil {
				return found
			}
		}
		depth[caller], path = finished, path[:at]
		return nil
	}
	for _, address := range slices.Sorted(maps.Keys(g.blocked)) {
		if found := search(address); found != nil {
			return found
		}
	}
	return nil
}

// unanswered returns the oldest call to an address without a suspended handler.
func (g *callGraph) unanswered() (oldest diagnose.WorkflowCall) {
	if len(g.suspended) == maxGraphSize {
		return oldest
	}
	for caller, h := range g.blocked {
		since := time.UnixMicro(h.since)
		if i := slices.IndexFunc(h.callees, func(c string) bool { return !g.suspended[c] }); i >= 0 && (oldest.Caller == "" || since.Before(oldest.Since)) {
			oldest = diagnose.WorkflowCall{Caller: caller, Callee: h.callees[i], Since: since}
		}
	}
	return oldest
}

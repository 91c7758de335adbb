package rpc

import (
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// visibleSince returns the time from which a caller may see history. For a caller that is confined to a namespace, that
// is the namespace's creation, because a deleted namespace may have had the same name.
func visibleSince(state *catalog.State, caller auth.Principal) time.Time {
	if n, ok := state.Namespace(caller.Namespace); ok && n.Created > 0 {
		return time.UnixMicro(n.Created)
	}
	return time.Time{}
}

// endedBefore reports whether a token was revoked or had expired by the given time.
func endedBefore(t *catalog.Token, limit time.Time) bool {
	ended := func(micros int64) bool { return micros != 0 && !time.UnixMicro(micros).After(limit) }
	return ended(t.Revoked) || ended(t.Expires)
}

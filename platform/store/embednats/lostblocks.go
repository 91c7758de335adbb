package embednats

import (
	"cmp"
	"errors"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/store/embednats/storecheck"
)

// maxListedDeletions excludes a stream from the checks that require its full state, which lists each deleted message.
const maxListedDeletions = 1 << 20

// checkBlocks reports an open stream as damaged if it has lost one of some blocks, or any block if numbers is nil.
func (g *storeGuard) checkBlocks(store storecheck.Store, numbers []uint64) {
	state := g.streamStore(store.Name())
	if state == nil || state.Type() != server.FileStorage || !g.running() || g.log.writeFailed.Load() || store != storecheck.Stream(g.dir, store.Name()) {
		return
	}
	var removed []uint64
	missing, small := !store.Exists(), hasSmallState(state)
	if !missing && small {
		removed = storecheck.Open{Store: store, State: state}.Removed(numbers)
	}
	var now server.StreamState
	state.FastState(&now)
	switch {
	case g.streamStore(store.Name()) != state: // it is being deleted
	case missing:
		g.report(store, store.MissingDirectory(now.LastSeq))
	case removed != nil:
		g.report(store, store.MissingBlocks(removed, now.LastSeq))
	case g.options.Cluster == nil && small && store.Noted() == nil: // JetStream can have noticed it first
		g.checkLostData(store, state)
	}
}

func hasSmallState(state server.StreamStore) bool {
	var now server.StreamState
	state.FastState(&now)
	return now.NumDeleted <= maxListedDeletions
}

// checkLostData reports the messages that JetStream has dropped since it opened a stream.
func (g *storeGuard) checkLostData(store storecheck.Store, state server.StreamStore) {
	now := state.State()
	if now.Lost == nil {
		return
	}
	g.mu.Lock()
	known, started, first := g.lost[store.Name()], g.lost != nil, cmp.Or(g.firstBlocks[state], 1)
	g.mu.Unlock()
	if store.FirstBlock() != first { // JetStream also counts a block that a purge removes during a read
		now.Lost = &server.LostStreamData{Msgs: slices.DeleteFunc(slices.Clone(now.Lost.Msgs), func(n uint64) bool { return n < now.FirstSeq })}
	}
	if lost, ok := errors.AsType[*storecheck.Damage](storecheck.Open{Store: store, Lost: known}.CheckLost(now)); ok && started {
		lost.Last = now.LastSeq
		g.report(store, lost)
	}
}

// checkAllBlocks precedes a stop of JetStream, after which a lost block looks like an expired one.
func (g *storeGuard) checkAllBlocks() {
	streams, _ := streamProgress(g.server) // fails if JetStream is disabled
	for name := range streams {
		g.checkBlocks(storecheck.Stream(g.dir, name), nil)
	}
}

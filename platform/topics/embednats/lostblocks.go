package embednats

import (
	"cmp"
	"errors"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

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
		g.reportUnlinked(store, store.MissingDirectory(now.LastSeq))
	case removed != nil:
		g.reportUnlinked(store, store.MissingBlocks(removed, now.LastSeq))
	case g.options.Cluster == nil && small && store.Noted() == nil: // JetStream can have noticed it first
		g.checkLostData(store, state)
	}
}

func (g *storeGuard) reportUnlinked(store storecheck.Store, damage *storecheck.Damage) {
	damage.Unlinked = true
	g.report(store, damage)
}

func hasSmallState(state server.StreamStore) bool {
	var now server.StreamState
	state.FastState(&now)
	return now.NumDeleted <= storecheck.MaxListedDeletions
}

// checkLostData reports the messages that JetStream has dropped since it opened a stream.
func (g *storeGuard) checkLostData(store storecheck.Store, state server.StreamStore) {
	now := state.State()
	if now.Lost == nil {
		return
	}
	open, started := g.openStream(store, state)
	if lost, ok := errors.AsType[*storecheck.Damage](open.CheckLost(now)); ok && started {
		lost.Last = now.LastSeq
		g.report(store, lost)
	}
}

// openStream returns false while JetStream starts.
func (g *storeGuard) openStream(store storecheck.Store, state server.StreamStore) (open storecheck.Open, started bool) {
	g.mu.Lock()
	lost, started, first := g.lost[store.Name()], g.lost != nil, cmp.Or(g.firstBlocks[state], 1)
	g.mu.Unlock()
	open = storecheck.Open{Store: store, State: state, Lost: lost}
	if g.options.Cluster == nil { // no syncer notices that a replica has lost its oldest block, and a false report only causes a copy
		open.Trimmed = func() bool { return store.FirstBlock() != first }
	}
	return open, started
}

// checkAllBlocks precedes a stop of JetStream, after which a lost block looks like an expired one.
func (g *storeGuard) checkAllBlocks() {
	streams, _ := streamProgress(g.launcher.get()) // fails if JetStream is disabled
	for name := range streams {
		g.checkBlocks(storecheck.Stream(g.dir, name), nil)
	}
}

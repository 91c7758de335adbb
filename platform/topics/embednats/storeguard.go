package embednats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/maxprocs"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamindex"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

const (
	// singleUnsynced and replicaUnsynced exceed the time for which a block can be unsynced. Only the Raft log of a replica is
	// synced immediately.
	singleUnsynced  = 30 * time.Second
	replicaUnsynced = 2*jetStreamSync + time.Minute
)

// damages is indexed by store.
type damages map[storecheck.Store]*storecheck.Damage

// storeGuard keeps JetStream from opening damaged files, which it would truncate or treat as missing. A single server keeps a
// damaged stream offline, and a server of a cluster replaces it with a copy from the others. See ADR 200.
type storeGuard struct {
	dir      string
	options  Options
	launcher *launcher
	log      *logger
	// leaving is set while the server checks whether it can stop JetStream to repair its replicas.
	leaving atomic.Bool
	rebuilt sync.Map      // by store, whether JetStream has rebuilt its index at the last start
	found   chan struct{} // signals new damage in an open stream

	mu        sync.Mutex // guards the fields below
	opened    bool       // JetStream has been started before
	damaged   damages
	offline   map[storecheck.Store]bool
	inventory storecheck.Inventory // of the offline streams
	lost      map[string][]uint64  // see storecheck.Open; nil while JetStream starts
	// firstBlocks has the oldest block of each stream at the last start.
	firstBlocks map[server.StreamStore]uint64
}

func newStoreGuard(l *launcher, dir string, o Options, log *logger) *storeGuard {
	return &storeGuard{dir: dir, options: o, launcher: l, log: log, found: make(chan struct{}, 1), damaged: damages{}}
}

// open checks the stores and starts the server. It does so again if JetStream has failed to open a stream that looked intact.
func (g *storeGuard) open(ctx context.Context) error {
	for unopened := (damages{}); ; g.launcher.stop() {
		if err := g.openOnce(ctx, unopened); err != nil {
			return err
		}
		before := len(unopened)
		if err := g.findUnopened(unopened); err != nil || len(unopened) == before {
			return cmp.Or(err, g.noteOpened())
		}
	}
}

func (g *storeGuard) openOnce(ctx context.Context, unopened damages) (err error) {
	g.mu.Lock()
	g.lost = nil
	g.mu.Unlock()
	if err := storecheck.PutBack(g.dir); err != nil {
		return err
	}
	inventory := storecheck.LoadInventory(g.dir)
	damaged, err := g.check(inventory)
	if err != nil {
		return err
	}
	if maps.Copy(damaged, unopened); g.options.Cluster != nil {
		if err := g.replaceReplicas(ctx, damaged); err != nil {
			return err
		}
		clear(damaged)
	}
	defer func() { err = errors.Join(err, storecheck.PutBack(g.dir)) }()
	offline, kept := map[storecheck.Store]bool{}, storecheck.Inventory{}
	for store, damage := range damaged {
		g.log.log.Error("a stream is damaged, and stays offline; restore the file and restart the server, or run weir store repair", "stream", store.Name(), "error", damage)
		if listing := inventory.Keep(store, damage); listing != nil {
			kept[store.Name()] = listing
		}
		if err := storecheck.Replace(g.dir, store, damage.Cause); err != nil {
			return fmt.Errorf("stream %s: %w; cannot take the stream offline: %w", store.Name(), damage, err)
		}
		offline[store] = true
	}
	if err := kept.Write(g.dir); err != nil {
		return err
	}
	g.mu.Lock()
	g.damaged, g.offline, g.inventory = damaged, offline, kept
	g.mu.Unlock()
	return g.launcher.start(ctx, true)
}

// check returns the damaged stores, and restores the indexes of the others.
func (g *storeGuard) check(inventory storecheck.Inventory) (damages, error) {
	stores, err := storecheck.List(g.dir)
	var ends map[string]storecheck.End
	if err == nil && !g.opened { // a running server notices the loss by itself
		ends = storecheck.LoadEnds(g.dir)
		err = inventory.CheckEnds(g.dir, ends)
	}
	if err != nil {
		return nil, err
	}
	var group errgroup.Group
	group.SetLimit(maxprocs.Available())
	found := make([]*storecheck.Damage, len(stores))
	for i, store := range stores {
		group.Go(func() error {
			if err := g.checkStore(store, inventory[store.Name()], ends[store.Name()]); !errors.As(err, &found[i]) {
				return err
			}
			return nil
		})
	}
	err = group.Wait()
	damaged := damages{}
	if g.options.Cluster == nil {
		damaged = inventory.Missing(g.dir)
	}
	for i, damage := range found {
		if damage != nil {
			damaged[stores[i]] = damage
		}
	}
	return damaged, err
}

func (g *storeGuard) checkStore(store storecheck.Store, listing *storecheck.Listing, end storecheck.End) error {
	closed, single := storecheck.Closed{Store: store, Listing: listing, Unsynced: replicaUnsynced}, g.options.Cluster == nil
	defer func() { g.rebuilt.Store(store, closed.Rebuilds) }()
	if err := closed.CheckFiles(); err != nil {
		return err
	}
	if !single {
		if noted := store.Noted(); noted != nil {
			return noted
		}
		closed.Replica = true
		if err := closed.CheckRecords(); err != nil { // the metadata of the cluster has the configuration
			return err
		}
		return store.RestoreConsumers()
	}
	if !storecheck.IsTopic(store.Name()) { // the catalog has the configuration of a topic
		if err := store.RestoreConfig(); err != nil {
			return err
		}
	}
	if _, valid := store.Config(); !valid && store.HasRecords() && !store.AwaitsCreation() && (g.opened || !storecheck.IsTopic(store.Name())) {
		return &storecheck.Damage{Cause: fmt.Sprintf("the configuration in %s/%s is missing or corrupt", store, server.JetStreamMetaFile)}
	}
	closed.Unsynced, closed.End = singleUnsynced, end
	streamindex.Restore(string(store), g.log.log)
	if err := closed.CheckRecords(); err != nil {
		return err
	}
	if err := store.RestoreConsumers(); err != nil {
		return err
	}
	return closed.CheckConsumers()
}

// findUnopened adds the streams that a single server has skipped, although they have a configuration.
func (g *storeGuard) findUnopened(unopened damages) error {
	if g.options.Cluster != nil || !g.launcher.get().JetStreamEnabled() {
		return nil
	}
	stores, err := storecheck.List(g.dir)
	if err != nil {
		return err
	}
	open, err := streamProgress(g.launcher.get())
	if err != nil {
		return err
	}
	for _, store := range stores {
		if _, ok := open[store.Name()]; !ok && store.IsStream() {
			if _, valid := store.Config(); valid {
				unopened[store] = &storecheck.Damage{Cause: fmt.Sprintf("cannot open %s: %s", store, g.log.whyUnopened(store.Name()))}
			}
		}
	}
	return nil
}

func (g *storeGuard) noteOpened() error {
	lost, firstBlocks := map[string][]uint64{}, map[server.StreamStore]uint64{}
	stores, err := storecheck.List(g.dir)
	for _, store := range stores {
		rebuilt, _ := g.rebuilt.LoadAndDelete(store)
		state := g.streamStore(store.Name())
		if state == nil {
			continue
		}
		if firstBlocks[state] = store.FirstBlock(); rebuilt == true || hasSmallState(state) {
			if l := state.State().Lost; l != nil {
				lost[store.Name()] = slices.Sorted(slices.Values(l.Msgs))
			}
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened, g.lost, g.firstBlocks = true, lost, firstBlocks
	return err
}

// streamStore returns nil unless a stream is open. NATS has no API for the state of a replica that is not the leader.
func (g *storeGuard) streamStore(name string) server.StreamStore {
	stream, _ := filestore.LookupStream(g.launcher.get().GlobalAccount(), name)
	if s, ok := stream.(interface{ Store() server.StreamStore }); ok {
		return s.Store()
	}
	return nil
}

// report records damage in an open stream, which the next start of JetStream handles.
func (g *storeGuard) report(store storecheck.Store, damage *storecheck.Damage) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch known := g.damaged[store]; {
	case g.lost == nil || known != nil && damage.Last == 0:
		return
	case known != nil: // the stream has lost more files, or has advanced
		damage.Missing, damage.Removed = known.Missing, append(damage.Removed, known.Removed...)
		damage.Unlinked = damage.Unlinked || known.Unlinked
	default:
		g.log.log.Error("a stream is damaged", "stream", store.Name(), "error", damage)
	}
	if err := g.record(store, damage); err != nil {
		g.log.log.Error("cannot record the damage of a stream", "stream", store.Name(), "error", err)
	}
	g.damaged[store] = damage
	select {
	case g.found <- struct{}{}:
	default:
	}
}

// record stores the damage for the next start of JetStream. The caller holds g.mu.
func (g *storeGuard) record(store storecheck.Store, damage *storecheck.Damage) error {
	if store.Exists() || g.options.Cluster != nil {
		return store.Note(damage)
	}
	g.inventory[store.Name()] = &storecheck.Listing{Missing: true, Last: damage.Last}
	return g.inventory.Write(g.dir)
}

// isOffline reports whether a file or a directory belongs to an offline stream.
func (g *storeGuard) isOffline(path string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	dir := filepath.Dir(path)
	return g.offline[storecheck.Store(path)] || g.offline[storecheck.Store(dir)] || g.offline[storecheck.Store(filepath.Dir(dir))]
}

// unlinked returns the damage of a stream in which JetStream may be writing to a removed file, or nil.
func (g *storeGuard) unlinked() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for store, damage := range g.damaged {
		if damage.Unlinked {
			return fmt.Errorf("stream %s is damaged: %w", store.Name(), damage)
		}
	}
	return nil
}

// running reports whether the last start of JetStream has succeeded.
func (g *storeGuard) running() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lost != nil
}

// known returns the damage that has been found so far. It omits the offline streams that have been deleted.
func (g *storeGuard) known() damages {
	g.mu.Lock()
	defer g.mu.Unlock()
	for store := range g.damaged {
		if g.lost == nil || !g.isDeleted(store) {
			continue
		}
		delete(g.damaged, store)
		delete(g.offline, store)
		delete(g.inventory, store.Name())
		if err := g.inventory.Write(g.dir); err != nil {
			g.log.log.Warn("cannot record the deletion of a damaged stream", "stream", store.Name(), "error", err)
		}
	}
	return maps.Clone(g.damaged)
}

// isDeleted reports whether a damaged stream has been deleted, and possibly created again. The caller holds g.mu.
func (g *storeGuard) isDeleted(store storecheck.Store) bool {
	if g.offline[store] && g.streamStore(store.Name()) != nil {
		return true
	}
	if listing := g.inventory[store.Name()]; listing != nil && listing.Missing {
		stream, enabled := filestore.LookupStream(g.launcher.get().GlobalAccount(), store.Name())
		return enabled && stream == nil
	}
	return !store.Exists()
}

// writeInventory records the files of the stores that JetStream has closed. synced means that all of them are on the disk.
func (g *storeGuard) writeInventory(synced bool) error {
	stores, err := storecheck.List(g.dir)
	if err != nil {
		return err
	}
	damaged, since := g.known(), time.Now().Add(-replicaUnsynced)
	stores = slices.DeleteFunc(stores, func(s storecheck.Store) bool {
		_, valid := s.Config()
		return damaged[s] != nil || !valid
	})
	sync := streamsync.File
	if synced {
		sync = func(string) error { return nil }
	}
	if err := g.inventory.Add(stores, since, sync); err != nil {
		return err
	}
	if g.options.Cluster != nil { // the other servers have the consumers and the names of the streams
		return g.inventory.Write(g.dir)
	}
	for _, store := range stores {
		g.inventory[store.Name()].Consumers = store.DurableConsumers()
	}
	if err := g.inventory.Write(g.dir); err != nil {
		return err
	}
	return storecheck.Seal(g.dir)
}

// HasFiles reports whether a stream is offline or has a directory with records, whether or not JetStream has opened it.
func (s *Server) HasFiles(stream string) bool {
	store := storecheck.Stream(s.guard.dir, stream)
	return store.HasRecords() || s.guard.isOffline(string(store))
}

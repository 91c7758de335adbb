package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/control/storeowner"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// quickClaimTimeout limits a check that delays a new leader, a shutdown or a user's request.
	quickClaimTimeout = 2 * time.Second
	// claimTimeout limits a claim in the background.
	claimTimeout = 30 * time.Second
	// maxListedUnknown limits the unknown prefixes in one response.
	maxListedUnknown = 1000
)

// ownership decides whether a controller may delete objects, streams and replication slots, which a copy of its catalog
// also names. It implements controller.Ownership.
type ownership struct {
	*node
	raft    *raftNode
	nats    *natsClient
	objects *objectStore

	origin          *dirorigin.Tracker
	owner           *storeowner.Owner // nil if the object store is inside the data directory
	claimedProgress atomic.Uint64     // see renewClaim
}

// openOwner makes a controller's deletions depend on its claim. A store inside the data directory requires no claim,
// because each copy of the catalog has its own copy of the store.
func (own *ownership) openOwner() {
	if own.options.BlobURL == "" {
		return
	}
	own.owner = storeowner.New(storeowner.Options{Catalog: own.raft.Node, Store: own.objects.store, Name: shownURL(own.options.blobURL()), Yields: own.yieldsStore, Log: own.log()})
	own.objects.blobs = own.owner.Guard(own.objects.blobs)
}

// foreignStore returns an error if the store was last seen to belong to another catalog.
func (own *ownership) foreignStore() error {
	if own.owner == nil {
		return nil
	}
	return own.owner.Foreign()
}

// verifyStore is like foreignStore, but reads the claim first unless the store is unavailable.
func (own *ownership) verifyStore(ctx context.Context) error {
	if own.owner != nil {
		ctx, cancel := context.WithTimeout(ctx, quickClaimTimeout)
		defer cancel()
		_, _ = own.owner.Check(ctx) // an unavailable store suspends only the deletion of its objects
	}
	return own.foreignStore()
}

// Verify implements controller.Ownership.
func (own *ownership) Verify(ctx context.Context) {
	// A copy of the data directory that is only inspected must not take the store from an idle original. A single controller
	// that restarts in the same directory claims the store again, which outdates the copies that were made in the meantime.
	if !own.origin.Restarted() || !own.singleController() {
		own.claimedProgress.CompareAndSwap(0, storeProgress(own.raft.View()))
	}
	_ = own.verifyStore(ctx) // Foreign reports the result
}

// Foreign implements controller.Ownership.
func (own *ownership) Foreign() error {
	if foreign := (*storeowner.ForeignError)(nil); errors.As(own.foreignStore(), &foreign) {
		return fmt.Errorf("%w; %s", foreign, foreign.Hint())
	}
	return nil
}

// Permit implements controller.Ownership.
func (own *ownership) Permit(ctx context.Context) error {
	if own.owner == nil {
		return nil
	}
	return own.owner.Permit(ctx)
}

// storeProgress changes whenever the catalog starts to need other objects.
func storeProgress(view *catalog.State) (sum uint64) {
	for p := range view.Pipelines("") {
		if sum += p.Current.Number; p.Job.Last != nil {
			sum += p.Job.Last.ID
		}
	}
	for sp := range view.Savepoints() {
		sum += uint64(sp.Created)
	}
	for t := range view.Topics("") {
		if t.Tiering != nil {
			sum += t.Changed
		}
	}
	return sum
}

// renewClaim claims the store if the catalog has made progress, so that existing copies of the catalog cannot delete what
// they do not know. An idle cluster sends no request, unless it is waiting for a foreign claim to disappear.
func (own *ownership) renewClaim(ctx context.Context, timeout time.Duration) {
	if own.owner == nil || !own.raft.Leads() {
		return
	}
	progress := storeProgress(own.raft.View())
	if own.foreignStore() != nil && own.verifyStore(ctx) != nil || progress == own.claimedProgress.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch err := own.owner.Renew(ctx); {
	case err == nil:
		own.claimedProgress.Store(progress)
	case own.foreignStore() == nil && !errors.Is(err, context.Canceled):
		own.log().Warn("cannot claim the object store; garbage collection is suspended until the claim succeeds", "error", err)
	}
}

// ClaimStore implements rpc.Store.
func (c *controllerRole) ClaimStore(ctx context.Context, takeover bool) error {
	if !takeover {
		if err := c.ownership.verifyStore(ctx); err != nil {
			return err
		}
	}
	if takeover {
		if err := c.ownership.origin.Adopt(); err != nil {
			return err
		}
		c.ownership.checkOrigin(ctx, true)
	}
	if c.ownership.owner != nil {
		if err := c.ownership.owner.Claim(ctx, takeover); err != nil {
			return err
		}
	}
	return c.services.topics.ClaimStreams(ctx, takeover)
}

// CleanStore implements rpc.Store.
func (c *controllerRole) CleanStore(ctx context.Context, remove bool) (*weirv1.CleanStoreResponse, error) {
	if err := errors.Join(c.raft.Barrier(ctx), c.ownership.verifyStore(ctx)); err != nil {
		return nil, err
	}
	found, err := c.gc.inventory(ctx)
	if err != nil {
		return nil, err
	}
	out := &weirv1.CleanStoreResponse{}
	for _, u := range found.unknown {
		out.Objects, out.Bytes = out.Objects+u.objects, out.Bytes+u.bytes
		if len(out.Prefixes) < maxListedUnknown {
			out.Prefixes = append(out.Prefixes, &weirv1.StorePrefix{Prefix: u.prefix, Objects: u.objects, Bytes: u.bytes})
		}
		if !remove {
			continue
		}
		if err := c.gc.deletePrefix(ctx, u.prefix, nil); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// checkOwnership reports a foreign claim and objects that the catalog does not know.
func (gc *garbageCollector) checkOwnership() rpc.Check {
	return rpc.Check{Name: "store ownership", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		if !gc.raft.Leads() {
			return []rpc.Finding{{Severity: rpc.OK, Text: "not checked, because this controller is not the leader"}}, nil
		}
		text := "the object store is inside the data directory"
		if gc.ownership.owner != nil {
			claimed, err := gc.ownership.owner.Check(ctx)
			if foreign := (*storeowner.ForeignError)(nil); errors.As(err, &foreign) {
				return []rpc.Finding{{Severity: rpc.Error, Text: foreign.Error(), Hint: foreign.Hint()}}, nil
			}
			switch {
			case err != nil:
				return []rpc.Finding{{Severity: rpc.Warning, Text: err.Error(), Hint: "garbage collection is suspended until Weir can list and read the store"}}, nil //nolint:nilerr // the error is the finding
			case !claimed:
				text = "no cluster has claimed the object store yet"
			default:
				text = "this cluster owns the object store"
			}
		}
		found, err := gc.inventory(ctx)
		if err != nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("%s; its objects were not checked: %v", text, err)}}, nil
		}
		if len(found.unknown) == 0 {
			return []rpc.Finding{{Severity: rpc.OK, Text: text}}, nil
		}
		var total prefixUsage
		for _, u := range found.unknown {
			total.objects, total.bytes = total.objects+u.objects, total.bytes+u.bytes
		}
		return []rpc.Finding{{
			Severity: rpc.Warning,
			Text:     fmt.Sprintf("the object store contains %d objects (%s) that this cluster does not know, such as %s", total.objects, memory.FormatBytes(int64(total.bytes)), found.unknown[0].prefix),
			Hint:     "if another cluster uses the store, give each cluster its own prefix in --blob; otherwise remove the objects with weir store clean",
		}}, nil
	}}
}

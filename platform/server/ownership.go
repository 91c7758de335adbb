package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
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

// openOwner makes a controller's deletions depend on its claim. A store inside the data directory requires no claim,
// because each copy of the catalog has its own copy of the store.
func (s *process) openOwner() {
	if s.node == nil || s.options.BlobURL == "" {
		return
	}
	s.owner = storeowner.New(storeowner.Options{Catalog: s.node, Store: s.store, Name: shownURL(s.blobURL()), Yields: s.yieldsStore, Log: s.log()})
	s.blobs = s.owner.Guard(s.blobs)
}

// foreignStore returns an error if the store was last seen to belong to another catalog.
func (s *process) foreignStore() error {
	if s.owner == nil {
		return nil
	}
	return s.owner.Foreign()
}

// verifyStore is like foreignStore, but reads the claim first unless the store is unavailable.
func (s *process) verifyStore(ctx context.Context) error {
	if s.owner != nil {
		ctx, cancel := context.WithTimeout(ctx, quickClaimTimeout)
		defer cancel()
		_, _ = s.owner.Check(ctx) // an unavailable store suspends only the deletion of its objects
	}
	return s.foreignStore()
}

// storeOwnership implements controller.Ownership.
type storeOwnership struct{ *process }

func (o storeOwnership) Verify(ctx context.Context) {
	// A copy of the data directory that is only inspected must not take the store from an idle original. A single controller
	// that restarts in the same directory claims the store again, which outdates the copies that were made in the meantime.
	if !o.origin.Restarted() || !o.singleController() {
		o.claimedProgress.CompareAndSwap(0, storeProgress(o.node.View()))
	}
	_ = o.verifyStore(ctx) // Foreign reports the result
}

func (o storeOwnership) Foreign() error {
	if foreign := (*storeowner.ForeignError)(nil); errors.As(o.foreignStore(), &foreign) {
		return fmt.Errorf("%w; %s", foreign, foreign.Hint())
	}
	return nil
}

func (o storeOwnership) Permit(ctx context.Context) error {
	if o.owner == nil {
		return nil
	}
	return o.owner.Permit(ctx)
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
func (s *process) renewClaim(ctx context.Context, timeout time.Duration) {
	if s.owner == nil || !s.node.Leads() {
		return
	}
	progress := storeProgress(s.node.View())
	if s.foreignStore() != nil && s.verifyStore(ctx) != nil || progress == s.claimedProgress.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch err := s.owner.Renew(ctx); {
	case err == nil:
		s.claimedProgress.Store(progress)
	case s.foreignStore() == nil && !errors.Is(err, context.Canceled):
		s.log().Warn("cannot claim the object store; garbage collection is suspended until the claim succeeds", "error", err)
	}
}

// ClaimStore implements rpc.Store.
func (s *process) ClaimStore(ctx context.Context, takeover bool) error {
	if !takeover {
		if err := s.verifyStore(ctx); err != nil {
			return err
		}
	}
	if takeover {
		if err := s.origin.Adopt(); err != nil {
			return err
		}
		s.checkOrigin(ctx, true)
	}
	if s.owner != nil {
		if err := s.owner.Claim(ctx, takeover); err != nil {
			return err
		}
	}
	return s.topics.ClaimStreams(ctx, takeover)
}

// CleanStore implements rpc.Store.
func (s *process) CleanStore(ctx context.Context, remove bool) (*weirv1.CleanStoreResponse, error) {
	if err := errors.Join(s.node.Barrier(ctx), s.verifyStore(ctx)); err != nil {
		return nil, err
	}
	found, err := s.inventory(ctx)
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
		if err := s.deletePrefix(ctx, u.prefix, nil); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// checkOwnership reports a foreign claim and objects that the catalog does not know.
func (s *process) checkOwnership() rpc.Check {
	return rpc.Check{Name: "store ownership", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		if !s.node.Leads() {
			return []rpc.Finding{{Severity: rpc.OK, Text: "not checked, because this controller is not the leader"}}, nil
		}
		text := "the object store is inside the data directory"
		if s.owner != nil {
			claimed, err := s.owner.Check(ctx)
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
		found, err := s.inventory(ctx)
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

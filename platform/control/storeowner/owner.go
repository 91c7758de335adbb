// Package storeowner decides whether a cluster owns its object store, so that a second cluster, or an old copy of a data
// directory, never deletes the state of the first; see ADR 118.
//
// The store contains a sequence of claims. To claim the store, the leader commits a random token to the catalog, and then
// creates the next claim with that token, conditionally. The leader claims again before it deletes anything, so a copy of
// the catalog stops being an owner as soon as the original makes progress.
package storeowner

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// validity is how long a claim permits deletions. It is slightly less than the interval of garbage collection.
	validity = 9 * time.Second
	// defaultSettleDelay is how long a competing claim can take to overwrite ours in a store that ignores conditions.
	defaultSettleDelay = 2 * time.Second
)

// Catalog is the part of a Raft node that an Owner uses.
type Catalog interface {
	View() *catalog.State
	Propose(ctx context.Context, c catalog.Command) (catalog.Result, error)
	// Barrier fails unless the node is the leader, and waits until View is current.
	Barrier(ctx context.Context) error
}

// Options configures an Owner.
type Options struct {
	Catalog Catalog
	Store   blob.Store // without a cache
	Name    string     // of the store, for messages
	// Yields reports whether the catalog is a copy of one that is running with the same store. Both may know the newest
	// claim, but the store is foreign to the copy. It can be nil.
	Yields func() bool
	Log    *slog.Logger
}

// Owner checks and renews a cluster's claim. Only the leader may call its methods, except for Foreign.
type Owner struct {
	options     Options
	settleDelay time.Duration
	foreign     atomic.Pointer[ForeignError]

	lock        chan struct{} // guards the fields below; a channel, so that callers do not wait for a store that hangs
	claimedAt   time.Time
	pending     string // a committed token that is not in the store yet
	conditional *bool  // whether the store honors conditional writes; nil until it is probed
}

// New returns an Owner. It sends no request.
func New(o Options) *Owner {
	return &Owner{options: o, settleDelay: defaultSettleDelay, lock: make(chan struct{}, 1)}
}

// Foreign returns a *ForeignError if the last claim that was read belongs to another catalog, and otherwise nil.
func (o *Owner) Foreign() error {
	if e := o.yielded(); e != nil {
		return e
	}
	if e := o.foreign.Load(); e != nil {
		return e
	}
	return nil
}

func (o *Owner) yielded() *ForeignError {
	if o.options.Yields == nil || !o.options.Yields() {
		return nil
	}
	return &ForeignError{store: o.options.Name, original: true}
}

func (o *Owner) locked(ctx context.Context, do func() error) error {
	select {
	case o.lock <- struct{}{}:
		defer func() { <-o.lock }()
		return do()
	case <-ctx.Done():
		return fmt.Errorf("check the claim on the object store: %w", context.Cause(ctx))
	}
}

// Check reads the newest claim without writing anything, and reports whether there is one.
func (o *Owner) Check(ctx context.Context) (claimed bool, err error) {
	err = o.locked(ctx, func() error {
		newest, _, err := o.read(ctx)
		claimed = newest != nil
		return err
	})
	return claimed, err
}

// read returns the newest claim and the names of all claims, also with a *ForeignError.
func (o *Owner) read(ctx context.Context) (*claim, []string, error) {
	newest, names, err := readClaims(ctx, o.options.Store)
	if err != nil {
		return nil, nil, err
	}
	if e := o.yielded(); e != nil {
		return newest, names, e
	}
	// The revision of an old catalog grows, so a claim that was foreign once must remain so.
	if known := o.foreign.Load(); known != nil && newest != nil && newest.Token == "" && known.claim == *newest {
		return newest, names, known
	}
	if !o.holds(newest) {
		// A previous leader may have made the claim.
		if err := o.options.Catalog.Barrier(ctx); err != nil {
			return nil, nil, fmt.Errorf("check the claim on the object store: %w", err)
		}
	}
	if o.holds(newest) {
		o.foreign.Store(nil)
		return newest, names, nil
	}
	foreign := &ForeignError{store: o.options.Name, claim: *newest, cluster: o.options.Catalog.View().Settings.ClusterID}
	if o.claimedAt = (time.Time{}); o.foreign.Swap(foreign) == nil {
		o.options.Log.Error(foreign.Error(), "hint", foreign.Hint())
	}
	return newest, names, foreign
}

func (o *Owner) holds(c *claim) bool {
	if c == nil {
		return true
	}
	_, held := c.heldBy(o.options.Catalog.View())
	return held
}

// Permit returns nil if the cluster may delete its garbage. It claims the store unless it has done so recently.
func (o *Owner) Permit(ctx context.Context) error {
	return o.locked(ctx, func() error {
		if time.Since(o.claimedAt) < validity {
			return nil
		}
		return o.renew(ctx)
	})
}

// Renew claims the store again, which invalidates all existing copies of the catalog.
func (o *Owner) Renew(ctx context.Context) error {
	return o.locked(ctx, func() error { return o.renew(ctx) })
}

func (o *Owner) renew(ctx context.Context) error {
	newest, names, err := o.read(ctx)
	if err != nil {
		return err
	}
	// Only deletions can free up a full store, and it has no foreign claim.
	if err := o.write(ctx, newest, names); err != nil && !errors.Is(err, blob.ErrFull) {
		return err
	}
	o.claimedAt = time.Now()
	return nil
}

// Claim claims the store at a user's request. With takeover, it also replaces the claim of another catalog.
func (o *Owner) Claim(ctx context.Context, takeover bool) error {
	return o.locked(ctx, func() error {
		newest, names, err := o.read(ctx)
		if err != nil && (!takeover || !errors.As(err, new(*ForeignError))) {
			return err
		}
		return o.write(ctx, newest, names)
	})
}

// write creates the claim that follows newest, verifies that it is the newest one, and deletes the older ones.
func (o *Owner) write(ctx context.Context, newest *claim, older []string) error {
	if o.conditional == nil {
		conditional, err := blob.HonorsConditions(ctx, o.options.Store)
		if err != nil {
			return fmt.Errorf("claim the object store: %w", err)
		}
		o.conditional = &conditional
	}
	next, err := o.prepare(ctx, newest)
	if err != nil {
		return fmt.Errorf("claim the object store: %w", err)
	}
	content, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if _, err := blob.PutBytes(ctx, o.options.Store, claimName(next.Number), content); err != nil && !errors.Is(err, blob.ErrExists) {
		return fmt.Errorf("claim the object store: %w", err)
	}
	o.pending = ""
	if !*o.conditional && !backoff.Sleep(ctx, o.settleDelay) {
		return fmt.Errorf("claim the object store: %w", context.Cause(ctx))
	}
	// The write also succeeds if a competitor has created this claim, replaced it and deleted it in the meantime.
	if _, _, err := o.read(ctx); err != nil {
		return err
	}
	for _, name := range older {
		if err := o.options.Store.Delete(ctx, name); err != nil {
			o.options.Log.Debug("cannot delete an old claim; the deletion will be retried", "object", name, "error", err)
		}
	}
	return nil
}

// prepare returns the claim that follows newest, after its token has been committed.
func (o *Owner) prepare(ctx context.Context, newest *claim) (claim, error) {
	view := o.options.Catalog.View()
	next := claim{Number: 1, Cluster: view.Settings.ClusterID, Revision: view.Revision, Time: time.Now().UTC()}
	command := &catalog.ClaimStore{Next: rand.Text()}
	if newest != nil {
		next.Number = newest.Number + 1
		command.Held, _ = newest.heldBy(view)
	}
	if next.Cluster == "" {
		return next, errors.New("the cluster is not initialized yet")
	}
	// A token is reused until a write of it completes, so that an outage of the store does not fill the Raft log.
	if tokens := view.Settings.StoreTokens; len(tokens) == 0 || tokens[len(tokens)-1] != o.pending || o.pending == command.Held {
		if _, err := o.options.Catalog.Propose(ctx, command); err != nil {
			return next, err
		}
		o.pending = command.Next
	}
	next.Token = o.pending
	return next, nil
}

// Guard returns a store whose Delete requires Permit.
func (o *Owner) Guard(store blob.Store) blob.Store { return guarded{store, o} }

type guarded struct {
	blob.Store
	owner *Owner
}

// Delete implements blob.Store.
func (g guarded) Delete(ctx context.Context, name string) error {
	if err := g.owner.Permit(ctx); err != nil {
		return err
	}
	return g.Store.Delete(ctx, name)
}

// OpenRandom implements blob.RandomOpener.
func (g guarded) OpenRandom(name string) blob.RandomReader { return blob.OpenRandom(g.Store, name) }

package storeowner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/blobfault"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// cluster is a catalog without Raft, and the owner of its current leader.
type cluster struct {
	*Owner
	state *catalog.State
}

func (c *cluster) View() *catalog.State          { return c.state }
func (c *cluster) Barrier(context.Context) error { return nil }

func (c *cluster) Propose(_ context.Context, command catalog.Command) (result catalog.Result, err error) {
	c.state, result, err = c.state.Apply(command)
	return result, err
}

// open starts a leader on a copy of a catalog.
func open(state *catalog.State, store blob.Store) *cluster {
	c := &cluster{state: state}
	c.Owner = New(Options{Catalog: c, Store: store, Log: slog.New(slog.DiscardHandler)})
	c.settleDelay = time.Millisecond
	return c
}

func newCatalog(id string) *catalog.State {
	state, _, _ := catalog.New().Apply(&catalog.RaiseLevel{Level: catalog.Format})
	state, _, _ = state.Apply(&catalog.InitCluster{ClusterID: id})
	return state
}

func isForeign(err error) bool { return errors.As(err, new(*ForeignError)) }

// The model is a version number that every successful claim increments. A catalog owns the store if and only if it
// descends from the one that made the latest claim.
func TestOnlyTheCatalogWithTheNewestClaimMayDelete(t *testing.T) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range 200 {
		store := memblob.New(memblob.Options{})
		clusters, knows, latest := []*cluster{open(newCatalog("first"), store)}, []int{0}, 0
		for step := range 40 {
			i := random.IntN(len(clusters))
			c, owns := clusters[i], knows[i] == latest
			switch random.IntN(7) {
			case 0:
				clusters, knows = append(clusters, open(newCatalog(fmt.Sprint("new", step)), store)), append(knows, 0)
			case 1:
				clusters, knows = append(clusters, open(c.state, store)), append(knows, knows[i])
			case 2:
				if err := c.Claim(ctx, true); err != nil {
					t.Fatalf("takeover: %v", err)
				}
				latest++
				knows[i] = latest
			case 3:
				if _, err := c.Check(ctx); isForeign(err) == owns || isForeign(c.Foreign()) == owns {
					t.Fatalf("owns: %v, but Check returned %v", owns, err)
				}
			default:
				c.claimedAt = time.Time{} // time passes
				if err := c.Guard(store).Delete(ctx, "garbage"); isForeign(err) == owns || owns && err != nil {
					t.Fatalf("owns: %v, but Delete returned %v", owns, err)
				}
				if owns {
					latest++
					knows[i] = latest
				}
			}
			if _, names, _ := readClaims(ctx, store); len(names) > 1 || len(clusters[i].state.Settings.StoreTokens) > 10 {
				t.Fatalf("claims or tokens accumulate: %v, %v", names, clusters[i].state.Settings.StoreTokens)
			}
		}
	}
}

func TestAFailureAtAnyStepDoesNotLoseOwnership(t *testing.T) {
	ctx := t.Context()
	for _, kind := range []blobfault.Kind{blobfault.Fail, blobfault.Late, blobfault.Full} {
		for step := 1; step < 14; step++ {
			store := blobfault.New(memblob.New(memblob.Options{}), blobfault.Plan{})
			c := open(newCatalog("c"), store)
			if err := c.Renew(ctx); err != nil {
				t.Fatal(err)
			}
			for range 20 { // more leaders than the catalog keeps tokens
				store.Arm(blobfault.Plan{From: step, Count: -1, Kind: kind})
				if c = open(c.state, store); isForeign(c.Renew(ctx)) {
					t.Fatalf("%v from step %d: %v", kind, step, c.Foreign())
				}
			}
			store.Arm(blobfault.Plan{})
			if err := open(c.state, store).Renew(ctx); err != nil {
				t.Errorf("after %v from step %d: %v", kind, step, err)
			}
		}
	}
}

// overwriting is a store that ignores conditions. It calls afterClaim when a claim has been written.
type overwriting struct {
	blob.Store
	afterClaim func()
}

func (s overwriting) Put(ctx context.Context, name string, r io.Reader) (blob.Info, error) {
	s.Delete(ctx, name)
	info, err := s.Store.Put(ctx, name, r)
	if name == claimName(1) {
		s.afterClaim()
	}
	return info, err
}

func TestAnOverwrittenClaimIsNoticed(t *testing.T) {
	ctx, store := t.Context(), memblob.New(memblob.Options{})
	c := open(newCatalog("c"), overwriting{store, func() {
		store.Delete(ctx, claimName(1))
		blob.PutBytes(ctx, store, claimName(1), []byte(`{"cluster":"rival","token":"t"}`))
	}})
	if err := c.Permit(ctx); !isForeign(err) || *c.conditional {
		t.Errorf("Permit returned %v; conditional writes detected: %v", err, *c.conditional)
	}
}

func TestARecoveredControllerTakesOverOnlyItsOwnClustersStore(t *testing.T) {
	ctx, store, lagging := t.Context(), memblob.New(memblob.Options{}), newCatalog("c")
	leader := open(lagging, store)
	if err := leader.Renew(ctx); err != nil {
		t.Fatal(err)
	}
	if err := open(lagging, store).Renew(ctx); !isForeign(err) {
		t.Errorf("an old catalog got %v", err)
	}
	if err := open(newCatalog("other").Recovered("node"), store).Renew(ctx); !isForeign(err) {
		t.Errorf("another recovered cluster got %v", err)
	}
	if err := open(lagging.Recovered("node"), store).Renew(ctx); err != nil {
		t.Errorf("the recovered controller got %v", err)
	}
	if err := leader.Renew(ctx); !isForeign(err) {
		t.Errorf("the lost leader got %v", err)
	}
}

func TestAClaimWithoutATokenBelongsToACatalogThatHasItsRevision(t *testing.T) {
	ctx, store, lagging := t.Context(), memblob.New(memblob.Options{}), newCatalog("c")
	original, stale := open(lagging, store), open(lagging, store)
	original.Propose(ctx, &catalog.CreateNamespace{Name: "n"})
	if _, err := blob.PutBytes(ctx, store, claimName(1), fmt.Appendf(nil, `{"cluster":"c","revision":%d}`, original.state.Revision)); err != nil {
		t.Fatal(err)
	}
	for i := range 3 { // its revision overtakes that of the claim
		if err := stale.Renew(ctx); !isForeign(err) {
			t.Errorf("an old catalog got %v", err)
		}
		stale.Propose(ctx, &catalog.CreateNamespace{Name: fmt.Sprint("m", i)})
	}
	if err := original.Renew(ctx); err != nil {
		t.Errorf("the original got %v", err)
	}
}

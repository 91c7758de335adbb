package storeowner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Prefix is the directory of the claims. A claim's name is its number, so the newest one is listed last.
const Prefix = "owner/"

// maxReads limits how often the claims are listed again because the newest one was replaced while it was being read.
const maxReads = 3

// claim is the content of an object below Prefix, as JSON.
type claim struct {
	Number  uint64 `json:"-"`
	Cluster string `json:"cluster"`
	// Token is in the catalog before it is in the store. Earlier releases also wrote claims without one.
	Token string `json:"token,omitempty"`
	// Revision is that of the catalog that made the claim.
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time"`
}

func claimName(number uint64) string { return fmt.Sprintf("%s%020d", Prefix, number) }

// heldBy reports whether the catalog made the claim, and returns the catalog's matching token.
func (c *claim) heldBy(view *catalog.State) (token string, held bool) {
	switch tokens := view.Settings.StoreTokens; {
	case c.Cluster != view.Settings.ClusterID:
		return "", false
	case slices.Contains(tokens, c.Token):
		return c.Token, true
	case slices.Contains(tokens, catalog.AnyToken):
		return catalog.AnyToken, true
	}
	return "", c.Token == "" && c.Revision <= view.Revision
}

// readClaims returns the newest claim, or nil, and the names of all claims.
func readClaims(ctx context.Context, store blob.Store) (*claim, []string, error) {
	for try := 1; ; try++ {
		var newest claim
		var names []string
		for info, err := range store.List(ctx, Prefix) {
			if err != nil {
				return nil, nil, fmt.Errorf("list the claims on the object store: %w", err)
			}
			if n, err := strconv.ParseUint(strings.TrimPrefix(info.Name, Prefix), 10, 64); err == nil && info.Name == claimName(n) {
				newest.Number, names = n, append(names, info.Name)
			}
		}
		if len(names) == 0 {
			return nil, nil, nil
		}
		content, err := blob.ReadRange(ctx, store, claimName(newest.Number), 0, -1)
		if errors.Is(err, blob.ErrNotFound) && try < maxReads {
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read the claim on the object store: %w", err)
		}
		if json.Unmarshal(content, &newest) != nil {
			newest = claim{Number: newest.Number} // a damaged claim proves nothing, so no catalog holds it
		}
		return &newest, names, nil
	}
}

// ForeignError reports that another catalog has claimed the object store.
type ForeignError struct {
	store   string
	claim   claim
	cluster string // this one
	// original is set if the owner is known without a claim; see Options.Yields.
	original bool
}

func (e *ForeignError) Error() string {
	owner := fmt.Sprintf("cluster %s, which claimed it at %s", e.claim.Cluster, e.claim.Time.UTC().Format(time.RFC3339))
	switch {
	case e.original:
		owner = "another copy of this cluster's data directory, which was running when this one was started"
	case e.claim.Cluster == "":
		owner = "an unknown cluster, because " + claimName(e.claim.Number) + " is damaged"
	case e.claim.Cluster == e.cluster:
		owner = "another copy of this cluster's data directory, which claimed it at " + e.claim.Time.UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("the object store %s belongs to %s; this cluster runs no pipelines and deletes nothing", e.store, owner)
}

// Hint returns the two ways to continue.
func (e *ForeignError) Hint() string {
	return "use another prefix in --blob, or, if the other cluster is permanently gone, run: weir store claim --takeover"
}

// Unwrap returns catalog.ErrConflict.
func (e *ForeignError) Unwrap() error { return catalog.ErrConflict }

package catalog

import (
	"iter"
	"slices"
)

// maxPendingTokens limits the tokens that are remembered although no claim with them was seen in the object store. The
// write of such a claim can still succeed after it has timed out, or after its leader was replaced.
const maxPendingTokens = 8

// AnyToken in Settings.StoreTokens matches every claim of this cluster; see State.Recovered.
const AnyToken = "*"

// ClaimStore records a token before the leader writes it to the object store. Only a catalog that contains the token of
// the store's newest claim owns the store, and may delete its garbage. The cluster ID would not suffice, because an
// outdated copy of the catalog has the same ID, and would delete the checkpoints of the original.
type ClaimStore struct {
	// Held is the token that matches the store's newest claim, if any. Older tokens are forgotten.
	Held string `json:"held,omitempty"`
	Next string `json:"next"`
}

func (c *ClaimStore) apply(tx *txn) error {
	if err := checkName("store token", c.Next); err != nil {
		return err
	}
	var held []string
	pending := tx.Settings.StoreTokens
	if i := slices.Index(pending, c.Held); i >= 0 {
		held, pending = pending[i:i+1], pending[i+1:]
	}
	tx.Settings.StoreTokens = slices.Concat(held, pending[max(len(pending)-maxPendingTokens+1, 0):], []string{c.Next})
	tx.changed(KindSettings, tx.Settings.ClusterID)
	return nil
}

// Deleted yields the UIDs of deleted pipelines and imports whose objects may still be in the object store.
func (s *State) Deleted() iter.Seq[string] { return values(s.deletedUIDs, "") }

// recordDeletions notes the UIDs whose objects have lost an owner through the transaction.
func (tx *txn) recordDeletions(before *State) {
	if !tx.Settings.recordsOwnership() {
		return
	}
	for _, change := range tx.result.Changes {
		if !change.Deleted {
			continue
		}
		uid := ""
		if change.Kind == KindPipeline {
			uid = change.Key
		} else if sp, ok := before.Savepoint(change.Key); ok && change.Kind == KindSavepoint {
			uid = sp.UID
		}
		if _, exists := tx.Pipeline(uid); uid != "" && !exists {
			tx.deletedUIDs = tx.deletedUIDs.with(uid, uid)
		}
	}
}

// ForgetDeleted removes UIDs from State.Deleted after their garbage has been collected.
type ForgetDeleted struct {
	UIDs []string `json:"uids"`
}

func (c *ForgetDeleted) apply(tx *txn) error {
	for _, uid := range c.UIDs {
		if _, ok := tx.deletedUIDs.get(uid); ok {
			tx.deletedUIDs = tx.deletedUIDs.without(uid)
			tx.changed(KindSettings, tx.Settings.ClusterID)
		}
	}
	return nil
}

package catalog

import (
	"cmp"
	"regexp"
	"slices"
)

// ArchivePrefix starts the ID of a topic's archive.
const ArchivePrefix = "topic-"

// maxArchiveStreams limits Tiering.Roots.
const maxArchiveStreams = MaxPartitions

var archiveID = regexp.MustCompile(`^` + ArchivePrefix + `[0-9a-z]{1,40}$`)

// Tiering is set for a topic that keeps its history in the object store. Each stream has an archive of its older
// messages, and is trimmed only after CommitArchive has recorded a root that contains them.
type Tiering struct {
	// ID is the directory of the topic's objects.
	ID string `json:"id"`
	// LocalBytes limits the topic's streams, unless it is 0.
	LocalBytes int64 `json:"local_bytes,omitempty"`
	LocalAgeMs int64 `json:"local_age_ms,omitempty"`
	// TombstoneRetentionMs enables compaction by key if it is positive.
	TombstoneRetentionMs int64 `json:"tombstone_retention_ms,omitempty"`
	// Converted is set if the topic was created without tiering.
	Converted bool `json:"converted,omitempty"`
	// Roots names the current version of each stream's archive.
	Roots []string `json:"roots,omitempty"`
}

// check accepts nil.
func (t *Tiering) check(what string, r Retention) error {
	switch {
	case t == nil:
		return nil
	case !archiveID.MatchString(t.ID) || len(t.Roots) > maxArchiveStreams:
		return refuse(ErrInvalid, "%s: invalid archive %.80q", what, t.ID)
	case t.LocalBytes < 0 || t.LocalAgeMs < 0 || t.TombstoneRetentionMs < 0:
		return refuse(ErrInvalid, "%s: a tiering limit is out of range", what)
	case r.MaxBytes > 0 && r.MaxBytes < t.LocalBytes:
		return refuse(ErrInvalid, "%s: --max-bytes (%d) limits the whole history, so it must be at least --local-bytes (%d)", what, r.MaxBytes, t.LocalBytes)
	}
	return checkLengths(what, t.Roots...)
}

// withSettings returns the tiering of a topic after a change, which can be nil. An existing archive is kept.
func (t *Tiering) withSettings(change *Tiering) *Tiering {
	if t == nil || change == nil {
		return cmp.Or(t, change)
	}
	next := *change
	next.ID, next.Converted, next.Roots = t.ID, t.Converted, t.Roots
	return &next
}

// HasArchive reports whether a topic keeps its history under an ID.
func (s *State) HasArchive(id string) bool {
	for t := range s.Topics("") {
		if t.Tiering != nil && t.Tiering.ID == id {
			return true
		}
	}
	return false
}

// CommitArchive replaces the root of one stream's archive. The stream may be trimmed only afterward.
type CommitArchive struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	ID        string `json:"id"`
	Stream    int    `json:"stream"`
	Previous  string `json:"previous,omitempty"`
	Root      string `json:"root"`
}

func (c *CommitArchive) apply(tx *txn) error {
	what := "commit the history of topic " + c.Name
	t, ok := tx.Topic(c.Namespace, c.Name)
	if !ok || t.Tiering == nil || t.Tiering.ID != c.ID || c.Stream < 0 || c.Stream >= max(t.Streams, 1) {
		return refuse(ErrNotFound, "%s: the archive does not exist", what)
	}
	next, tiering := *t, *t.Tiering
	tiering.Roots = slices.Concat(tiering.Roots, make([]string, max(c.Stream+1-len(tiering.Roots), 0)))
	if tiering.Roots[c.Stream] != c.Previous {
		return refuse(ErrStale, "%s: the current version is %q, expected %q", what, tiering.Roots[c.Stream], c.Previous)
	}
	if err := checkLengths(what, c.Root); err != nil {
		return err
	}
	tiering.Roots[c.Stream], next.Tiering, next.Changed = c.Root, &tiering, tx.Revision
	tx.topics = tx.topics.with(Key(c.Namespace, c.Name), &next)
	tx.changed(KindTopic, Key(c.Namespace, c.Name))
	return nil
}

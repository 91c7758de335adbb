package topics

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// defaultTombstoneRetention covers a pipeline that is stopped for several days.
const defaultTombstoneRetention = 7 * 24 * time.Hour

// NewArchiveID returns an ID that no topic of any cluster has.
func NewArchiveID() string { return catalog.ArchivePrefix + strings.ToLower(rand.Text()[:16]) }

func convertTiering(t *catalog.Tiering) *jetstream.Tiering {
	if t == nil {
		return nil
	}
	return &jetstream.Tiering{
		ID: t.ID, LocalBytes: t.LocalBytes, Converted: t.Converted, Roots: t.Roots,
		LocalAge: time.Duration(t.LocalAgeMs) * time.Millisecond, TombstoneRetention: time.Duration(t.TombstoneRetentionMs) * time.Millisecond,
	}
}

func tieringMessage(t *catalog.Tiering) *weirv1.Tiering {
	if t == nil {
		return nil
	}
	return &weirv1.Tiering{
		LocalBytes: new(uint64(t.LocalBytes)), LocalAgeMs: new(uint64(t.LocalAgeMs)), Prefix: t.ID + "/",
		Compact: new(t.TombstoneRetentionMs > 0), TombstoneRetentionMs: new(uint64(t.TombstoneRetentionMs)),
	}
}

// similarTiering returns the same settings for another topic. It accepts nil.
func similarTiering(t *catalog.Tiering) *catalog.Tiering {
	if t == nil {
		return nil
	}
	return &catalog.Tiering{ID: NewArchiveID(), LocalBytes: t.LocalBytes, LocalAgeMs: t.LocalAgeMs}
}

// requestedTiering returns a topic's tiering after a request, or nil if the request is nil.
func requestedTiering(t *catalog.Topic, r *weirv1.Tiering) (*catalog.Tiering, error) {
	if r == nil {
		return nil, nil
	}
	if err := checkLimits("configure", t.Name, max(r.GetLocalAgeMs(), r.GetTombstoneRetentionMs()), r.GetLocalBytes()); err != nil {
		return nil, err
	}
	smallest := max(t.Partitions/max(t.Streams, 1), 1) // the partitions of the smallest stream
	least := jetstream.MinLocalBytes * int64(t.Partitions) / int64(smallest)
	next := *cmp.Or(t.Tiering, &catalog.Tiering{ID: NewArchiveID(), LocalBytes: max(jetstream.DefaultLocalBytes, least)})
	if r.LocalBytes != nil {
		next.LocalBytes = int64(r.GetLocalBytes())
	}
	if r.LocalAgeMs != nil {
		next.LocalAgeMs = int64(r.GetLocalAgeMs())
	}
	switch {
	case next.LocalBytes != 0 && next.LocalBytes < least:
		return nil, problem.Refuse(catalog.ErrInvalid, "topic %s: --local-bytes must be at least %s", t.Name, memory.FormatBytes(least))
	case r.GetCompact() || r.Compact == nil && next.TombstoneRetentionMs > 0:
		next.TombstoneRetentionMs = cmp.Or(int64(r.GetTombstoneRetentionMs()), next.TombstoneRetentionMs, defaultTombstoneRetention.Milliseconds())
	case r.GetTombstoneRetentionMs() > 0:
		return nil, problem.Refuse(catalog.ErrInvalid, "topic %s: --tombstone-retention requires --compact", t.Name)
	default:
		next.TombstoneRetentionMs = 0
	}
	return &next, nil
}

// updatedTiering is requestedTiering for an existing topic.
func (s *Service) updatedTiering(ctx context.Context, t *catalog.Topic, r *weirv1.Tiering) (*catalog.Tiering, error) {
	next, err := requestedTiering(t, r)
	if next == nil || t.Tiering != nil {
		return next, err
	}
	if t.System == SystemDeadLetters {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot update topic %s: a dead-letter topic cannot be tiered", t.Name)
	}
	// The streams already have an archive if the catalog was restored from an older copy.
	id, roots, err := jetstream.StreamTiering(ctx, s.options.Conn, Convert(t))
	next.ID, next.Roots, next.Converted = cmp.Or(id, next.ID), roots, true
	return next, s.explain(err)
}

// tieringWarnings accepts nil.
func (s *Service) tieringWarnings(t *catalog.Tiering) []string {
	if t == nil || s.options.SyncDelay == 0 {
		return nil
	}
	return []string{fmt.Sprintf("records move to the object store only after %s, when the external NATS server has synced them, so --local-bytes must hold "+
		"twice that much input; to avoid the delay, set sync_interval: always and pass --nats-sync-always", s.options.SyncDelay)}
}

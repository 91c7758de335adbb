package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// tieringFlags are shared by topic create and topic set.
type tieringFlags struct {
	tiered, compact              bool
	localBytes                   uint64
	localAge, tombstoneRetention time.Duration
}

func (t *tieringFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&t.tiered, "tiered", false, "move older records to the object store; cannot be undone")
	f.Var((*sizeFlag)(&t.localBytes), "local-bytes", "size limit of a tiered topic in NATS (default 256MiB; 0: no limit); implies --tiered")
	f.DurationVar(&t.localAge, "local-age", 0, "also move records at this age (0: only by size); implies --tiered")
	f.BoolVar(&t.compact, "compact", false, "keep only the last record of each key in the object store; implies --tiered")
	f.DurationVar(&t.tombstoneRetention, "tombstone-retention", 0, "how long compaction keeps deletions (default 7d)")
}

// request returns nil if no flag asks for tiering.
func (t *tieringFlags) request(cmd *cobra.Command) (*weirv1.Tiering, error) {
	changed, r := cmd.Flags().Changed, &weirv1.Tiering{}
	if t.localAge < 0 || changed("tombstone-retention") && t.tombstoneRetention < time.Millisecond {
		return nil, usageError(errors.New("--local-age and --tombstone-retention must be positive"), "use a duration such as 1h")
	}
	if changed("local-bytes") {
		r.LocalBytes = &t.localBytes
	}
	if changed("local-age") {
		r.LocalAgeMs = new(uint64(t.localAge.Milliseconds()))
	}
	if changed("compact") {
		r.Compact = &t.compact
	}
	if changed("tombstone-retention") {
		r.TombstoneRetentionMs = new(uint64(t.tombstoneRetention.Milliseconds()))
	}
	switch implied := t.compact || r.LocalBytes != nil || r.LocalAgeMs != nil || r.TombstoneRetentionMs != nil; {
	case changed("tiered") && !t.tiered && (implied || cmd.Name() != "create"):
		return nil, usageError(errors.New("tiering cannot be turned off"), "omit --tiered=false, or copy the records to a new topic")
	case t.tiered || implied:
		return r, nil
	case r.Compact != nil && cmd.Name() != "create":
		return nil, usageError(errors.New("--compact=false requires --tiered"), "only a tiered topic is compacted")
	}
	return nil, nil
}

// describeTiering returns an empty string for nil.
func describeTiering(t *weirv1.Tiering) string {
	if t == nil {
		return ""
	}
	text := "no size limit in NATS"
	if t.GetLocalBytes() > 0 {
		text = "at most " + size(t.GetLocalBytes()) + " in NATS"
	}
	if t.GetLocalAgeMs() > 0 {
		text += ", moved after " + period(int64(t.GetLocalAgeMs()))
	}
	if t.GetCompact() {
		text += ", compacted with tombstones for " + period(int64(t.GetTombstoneRetentionMs()))
	}
	return text
}

func describeHistory(m *weirv1.GetTopicResponse) string {
	if m.GetTopic().GetTiering() == nil {
		return ""
	}
	return fmt.Sprintf("%s, %s in %s", many(m.GetArchivedMessages(), "message"), size(m.GetArchivedBytes()), m.GetTopic().GetTiering().GetPrefix())
}

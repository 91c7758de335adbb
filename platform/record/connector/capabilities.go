package connector

import "fmt"

// Replay is what a source returns if it is read again from its start, as in a backfill.
type Replay uint8

// The kinds of replay.
const (
	// NoReplay means that the source cannot be read again.
	NoReplay Replay = iota
	// ReplayLog returns the same records, without affecting other readers. The Source must implement Holder. It should
	// implement HistoryChecker if records can be deleted.
	ReplayLog
	// ReplaySnapshot returns a snapshot of a table and then its changes (CDC). The Source must implement Holder.
	ReplaySnapshot
	// ReplayScan returns the current contents of a table. Only a bounded source can be replayed.
	ReplayScan
	// ReplayGenerated is like ReplayScan for rows that are computed from the options, and therefore never lost.
	ReplayGenerated
	// ReplayCheckpoint returns the rows that another pipeline has stored, and then their changes. The Source must implement
	// Holder, and can be replayed only as part of a shared log.
	ReplayCheckpoint
)

// SourceCapabilities describes a connector's sources to the services. The zero value is always safe. Boundedness and the
// changelog mode depend on the options, and are in SourceTraits.
type SourceCapabilities struct {
	Replay Replay
	// PartitionedLog is set if each partition that batch.Origin names repeats its rows and their times in the same order.
	PartitionedLog bool
	// CheckReplay returns an error if options prevent the replay. Its text continues "source NAME". It can be nil.
	CheckReplay func(Settings) error
	// Overlaps reports whether sources at different locations can read some of the same records. It can be nil.
	Overlaps func(a, b Settings) bool
	// DetectsLoss is set if reading from an earlier position has no side effects, and returns *DataLost if records are gone.
	DetectsLoss bool
	// Projects is set if the source has SourceHooks.Project.
	Projects bool
	// Consumes is set if the external system discards records after they have been checkpointed.
	Consumes bool
}

// RejectStarts returns a CheckReplay that rejects some values of the start option.
func RejectStarts(starts ...string) func(Settings) error {
	return func(s Settings) error {
		for _, start := range starts {
			if s.Text("start") == start {
				return fmt.Errorf("has the start position '%s', which skips the existing records", start)
			}
		}
		return nil
	}
}

// SinkCapabilities describes a connector's sinks to the services. Transactions and changelog modes depend on the options,
// and are in SinkTraits.
type SinkCapabilities struct {
	// Upserts is set if rows replace each other by the key option even if the input is append-only.
	Upserts bool
	// TypedKeys is set if the destination compares keys by value instead of by their encoded bytes.
	TypedKeys bool
	// ChecksColumns is set if opening the sink checks the columns of the destination, without writing to it.
	ChecksColumns bool
	// SQLTable is set if the sink implements database.Verifiable, so that its table can be verified and repaired.
	SQLTable bool
	// RecreatesTable is set if the sink replaces a missing table with an empty one, so that a backfill must write all rows.
	RecreatesTable bool
	// Discards is set if the sink stores nothing.
	Discards bool
}

// Catalog describes the use of a connector by CREATE CATALOG.
type Catalog struct {
	Types []string // the values of the 'type' option that select the connector
	CDC   string   // the name of the connector that captures the changes of the same tables
	// MirrorTypes is the default of the 'types' option of a mirror to a catalog that is MirrorOnly.
	MirrorTypes string
}

// MirrorOnly reports whether the catalog can only be the destination of a mirror. Its sink requires the input that package
// mirrortarget describes.
func (c *Catalog) MirrorOnly() bool { return c != nil && c.CDC == "" }

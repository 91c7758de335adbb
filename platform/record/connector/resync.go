package connector

// ResyncOnLoss is the LostPolicy of a CDC source that corrects its output with a new snapshot, including deletes.
const ResyncOnLoss LostPolicy = "resync"

// ResyncRequest asks a CDC source to compare a table with its output again.
type ResyncRequest struct {
	// Table is the TableStatus.Name of a mirrored table. If it is empty, the request applies to all tables of the source.
	Table string
	// ID is positive, and higher than that of any earlier request.
	ID int64
}

// TablePhase is the state of a captured table.
type TablePhase string

// The phases.
const (
	TableSnapshotting TablePhase = "snapshotting"
	TableStreaming    TablePhase = "streaming"
	TableResyncing    TablePhase = "resyncing"
	TableStale        TablePhase = "stale" // not updated until a resync
)

// TableStatus is the progress of a captured table.
type TableStatus struct {
	Name  string
	Phase TablePhase
	// Detail is the cause of a resync or of staleness.
	Detail string
	// Outdated is set while a resync corrects rows that have changed without log records.
	Outdated bool
	// Copied and About are the rows of the running snapshot so far, and their estimated total or 0.
	Copied, About int64
	// AsOf is the time up to which the table's changes have been read, in microseconds. It is 0 if the log has been read to its
	// end, or if the time is unknown.
	AsOf int64
	// Requested is the ID of the last ResyncRequest that has started. It is complete once the phase is TableStreaming.
	Requested int64
}

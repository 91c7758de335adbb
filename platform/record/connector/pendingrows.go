package connector

import (
	"context"
	"time"
)

// ConflictTimeout is the option that limits how long a row is pending.
const ConflictTimeout = "conflict_timeout"

// PendingRetrier stores the rows of a sink that conflict with other rows, such as a child without its parent, instead
// of rejecting them. It stores these pending rows atomically with their transaction. See ADR 175.
type PendingRetrier interface {
	// OwnPending enables pending rows, and reports whether the destination supports them. It is called after Open, with the
	// name of the pipeline. If first is set, it discards the rows of an earlier pipeline with that name.
	OwnPending(ctx context.Context, pipeline string, first bool) (bool, error)
	// RetryPending retries the next page of the members' pending rows in one transaction. It is called like PublishGroup, without
	// transactions, and advances the pass only if it succeeds. A sink outside a group rejects the rows that it finds.
	RetryPending(ctx context.Context, members []GroupMember, pass *RetryPass) error
	// FillEmpty makes a transaction without rows publishable.
	FillEmpty(t *Transaction) error
}

// RetryPass is one attempt to write all pending rows of a commit group.
type RetryPass struct {
	// Now and Uptime determine which rows are overdue. Uptime is for how long the task has run.
	Now    time.Time
	Uptime time.Duration
	// Final makes all rows overdue.
	Final bool
	// Expire restricts the pass to the overdue rows, and rejects them if they still conflict.
	Expire bool

	Done    bool
	Members []PendingRows
}

// PendingRows is the progress of one sink in a RetryPass.
type PendingRows struct {
	After                    string // the position of the last row
	Remaining, Resolved      int
	Overdue, ResolvedOverdue int    // the overdue rows among Remaining and Resolved
	Reason                   string // why one of the remaining rows was rejected
}

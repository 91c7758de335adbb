package connector

// GroupMember is one sink's part of a shared transaction.
type GroupMember struct {
	Sink Sink
	// Transactions are in the order of their checkpoints, and can be spilled.
	Transactions []Transaction
	// Reject receives the rows that the destination rejects, before the others are committed. The rows are valid only
	// during the call. An error rolls the transaction back.
	Reject func(*Refused) error
	// Pending is called if the sink has pending rows. Only a PendingRetrier that owns them requires it.
	Pending func()
}

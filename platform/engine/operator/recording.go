package operator

// Recording selects the function calls to record.
type Recording struct {
	ID    string // identifies the requester; a different ID starts a new recording
	Key   []byte // if set, only calls with this key are recorded
	Bytes int    // the maximum size that is buffered until the next request
}

// Recorded contains the calls since the previous request.
type Recorded struct {
	Module   string // digest
	Function string
	Config   []byte // the function's configuration
	Calls    []RecordedCall
	Dropped  int // calls that did not fit in the buffer
}

// RecordedCall is a call with all of its inputs, so that replaying it gives the same result.
type RecordedCall struct {
	Micros  int64 // the clock that the function saw
	Seed    uint64
	Entropy []byte // see wasmhost.StoredEntropy
	Rows    int
	Call    []byte
	Reads   []RecordedRead // reads of state that is not passed with calls, in order
	Answer  []byte         // nil if the call trapped
	Died    string         // the reason for the trap
}

// RecordedRead is the result of a state read.
type RecordedRead struct {
	Result int64  // the length, or -1; for a page of entries, their count above 32 bits that hold their size
	Bytes  []byte // as returned to the function
}

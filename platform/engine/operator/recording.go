package operator

// Recording selects the function calls to record.
type Recording struct {
	ID    string // of who asks: another one begins anew
	Key   []byte // only calls with this key; empty: all
	Bytes int    // most that is kept until the next question
}

// Recorded contains the calls since the previous request.
type Recorded struct {
	Module   string // digest
	Function string
	Config   []byte // the function's own
	Calls    []RecordedCall
	Dropped  int // that found no room
}

// RecordedCall is a call with all of its inputs, so that replaying it gives the same result.
type RecordedCall struct {
	Micros int64 // the clock that the function saw
	Seed   uint64
	Rows   int
	Call   []byte
	Reads  []RecordedRead // of state that does not travel with calls, in order
	Answer []byte         // nil: it died
	Died   string         // why
}

// RecordedRead is the result of a state read.
type RecordedRead struct {
	Result int64  // length, or -1; of a page of entries how many there are, above 32 bits of their size
	Bytes  []byte // as the function got them
}

// Recorder is an operator whose calls can be recorded. Its task collects them.
type Recorder interface {
	// Record gives what was recorded since the last question, and goes on for some seconds.
	Record(Recording) Recorded
	// Recording tells whether somebody still asks.
	Recording() bool
}

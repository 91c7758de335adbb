// Package answerlog records the answers that a pipeline receives from endpoints and lookup tables, so that a shadow run
// can reuse them instead of repeating the calls. Sources that cannot be read again record their output in the same way.
package answerlog

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"sync"
	"time"
)

const (
	// Lease is how long a recording continues after the last call of Take.
	Lease = 30 * time.Second
	// MaxBatchBytes limits the answers that a process buffers for a pipeline between two calls of Take.
	MaxBatchBytes = 4 << 20
)

// Call identifies an external call by a digest of everything that determines its answer.
type Call string

// CallOf returns the call that consists of the given values, which must be encodable as JSON.
func CallOf(parts ...any) Call {
	encoded, _ := json.Marshal(parts) // plain data
	sum := sha256.Sum256(encoded)
	return Call(base64.RawStdEncoding.EncodeToString(sum[:]))
}

// Batch contains the first answer to each call since the previous batch.
type Batch struct {
	Answers map[Call][]byte `json:"answers"`
	Dropped int             `json:"dropped"` // answers beyond MaxBatchBytes
}

// Log holds the recordings of one process. It is safe for concurrent use. A nil log records nothing.
type Log struct {
	recordings sync.Map // *Recording by pipeline UID
}

// Recording receives the answers of one pipeline.
type Recording struct {
	expiry *time.Timer

	mu    sync.Mutex // guards the fields below
	batch Batch
	bytes int
}

// Take starts or extends the recording of a pipeline, and returns its new answers.
func (l *Log) Take(pipelineUID string) Batch {
	r := l.Recording(pipelineUID)
	if r == nil {
		r = &Recording{batch: Batch{Answers: map[Call][]byte{}}}
		r.expiry = time.AfterFunc(Lease, func() { l.recordings.CompareAndDelete(pipelineUID, r) })
		l.recordings.Store(pipelineUID, r)
	}
	r.expiry.Reset(Lease)
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := Batch{maps.Clone(r.batch.Answers), r.batch.Dropped}
	clear(r.batch.Answers)
	r.batch.Dropped, r.bytes = 0, 0
	return taken
}

// Recording returns the recording of a pipeline, or nil.
func (l *Log) Recording(pipelineUID string) *Recording {
	if l == nil {
		return nil
	}
	found, _ := l.recordings.Load(pipelineUID)
	r, _ := found.(*Recording)
	return r
}

// Add records an answer, which must be encodable as JSON.
func (r *Recording) Add(call Call, answer any) {
	encoded, _ := json.Marshal(answer) // plain data
	r.mu.Lock()
	defer r.mu.Unlock()
	switch size := len(call) + len(encoded); {
	case r.batch.Answers[call] != nil:
	case r.bytes+size > MaxBatchBytes:
		r.batch.Dropped++
	default:
		r.batch.Answers[call] = encoded
		r.bytes += size
	}
}

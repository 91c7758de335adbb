package async

import (
	"cmp"

	"github.com/weirstream/weir/platform/engine/operator"
)

// The limits of the rows that wait for external calls in one task.
const (
	MaxBacklogRows  = 20_000
	MaxBacklogBytes = 64 << 20
)

// Backlog counts the rows that wait for external calls. It applies backpressure when they reach a limit, until half of
// them have been processed. Blocking the operator's input is not enough: a task reads up to each requested barrier, so
// every checkpoint would admit more rows unless the sources pause.
type Backlog struct {
	Checkpoints *operator.CheckpointControl
	Wake        func()
	MaxRows     int // 0 means MaxBacklogRows

	rows, bytes   int
	full, pausing bool
}

// Add changes the counts.
func (b *Backlog) Add(rows, bytes int) {
	b.rows += rows
	b.bytes += bytes
}

// Size returns the counts.
func (b *Backlog) Size() (rows, bytes int) { return b.rows, b.bytes }

// Full reports whether the operator must apply backpressure.
func (b *Backlog) Full() bool { return b.full }

// Status returns the status of an operator that must emit all of its waiting rows before it ends.
func (b *Backlog) Status() operator.Status {
	return operator.Status{Pending: b.rows, Unfinished: b.rows > 0, Full: b.full}
}

// Throttle updates the backpressure after the counts have changed.
func (b *Backlog) Throttle() {
	switch limit := cmp.Or(b.MaxRows, MaxBacklogRows); {
	case b.rows >= limit || b.bytes >= MaxBacklogBytes:
		b.full = true
	case b.full && b.rows <= limit/2 && b.bytes <= MaxBacklogBytes/2:
		b.full = false
		b.Wake()
	}
	b.Checkpoints.SetPause(&b.pausing, b.full)
}

// Close resumes the sources.
func (b *Backlog) Close() { b.Checkpoints.SetPause(&b.pausing, false) }

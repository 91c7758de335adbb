package operator

import (
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// Flush emits the pending rows, if there are any.
func Flush(to Output, made *batch.Builder) error {
	if made.Len() == 0 {
		return nil
	}
	return to.Emit(0, made.Finish("", 0))
}

// Stateless provides default methods for an operator without state or timers. It forwards
// watermarks.
type Stateless struct{ Output Output }

// Watermark forwards the watermark.
func (s *Stateless) Watermark(_ int, w element.Watermark) error { return s.Output.Watermark(w) }

// Timers does nothing.
func (s *Stateless) Timers(int64) error { return nil }

// Barrier does nothing.
func (s *Stateless) Barrier(element.Barrier) (Snapshot, error) { return Snapshot{}, nil }

// EndOfInput does nothing.
func (s *Stateless) EndOfInput(int) error { return nil }

// Close does nothing.
func (s *Stateless) Close() error { return nil }

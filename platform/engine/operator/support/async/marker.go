package async

import (
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// MarkerTime is the time of an event-time timer that is always due. An operator sets such a marker for each key with
// pending calls, so that a restore finds those keys without scanning the state.
const MarkerTime = element.MinTime + 1

const markersPerStep = 1024

// TakeMarkers removes and returns the event-time timers up to MarkerTime. The caller sets those again that still apply.
func TakeMarkers(backend state.Backend) (markers []state.Firing) {
	var due []state.Firing
	for {
		if due = backend.Due(state.EventTime, MarkerTime, markersPerStep, due[:0]); len(due) == 0 {
			return markers
		}
		markers = append(markers, due...)
	}
}

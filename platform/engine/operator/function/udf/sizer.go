package udf

import "time"

// sizer chooses the number of causes per call.
type sizer struct {
	rowsPerCall int
	leastRows   int           // the lower bound of tune
	wary        int           // the number of further calls that do not grow
	statePerRow int           // bytes of framed state per cause of the last call
	turn        time.Duration // that calls have taken since the task last yielded
}

// cut makes calls smaller, because one was too much for the guest. Later ones
// grow again, but not at once: each such death costs an instance.
func (s *sizer) cut(rows int) {
	s.rowsPerCall = max(1, rows)
	s.leastRows = min(s.leastRows, s.rowsPerCall)
	s.wary = waryCalls
}

// tune moves the cut towards TargetCallTime, slowly upwards.
func (s *sizer) tune(rows int, took time.Duration) {
	if rows < s.rowsPerCall/2 {
		return // the batch was small; it says little about the function
	}
	want := MaxRowsPerCall
	if took > 0 {
		want = int(int64(rows) * int64(TargetCallTime) / int64(took))
	}
	if s.wary > 0 {
		s.wary--
		want = min(want, s.rowsPerCall)
	}
	want = min(want, 2*s.rowsPerCall)
	s.rowsPerCall = min(max((3*s.rowsPerCall+want+3)/4, s.leastRows), MaxRowsPerCall)
}

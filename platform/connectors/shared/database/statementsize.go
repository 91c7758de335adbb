package database

import "time"

// targetStatementTime is how long the rows of one statement should take. A publication reports progress only between
// statements, so each has to end well within the checkpoint timeout.
const targetStatementTime = time.Second

// statementSize limits the rows of a statement by their measured cost. It starts with one row.
type statementSize struct {
	rows int
	// overhead is the time of the fastest statement. Fewer rows would not save it, because it can be the network's latency
	// or the time of a statement-level trigger.
	overhead time.Duration
	slow     bool // the limit results from a measurement, as opposed to a slow start
}

func (s *statementSize) limit() int { return max(s.rows, 1) }

// observe adjusts the limit after a successful statement.
func (s *statementSize) observe(rows int, took time.Duration) {
	if s.limit() == 1 || took < s.overhead {
		s.overhead = took
	}
	growth := 2
	if took < targetStatementTime/20 {
		growth = 16
	}
	affordable := float64(rows) * float64(max(targetStatementTime, s.overhead)) / float64(max(took-s.overhead, 1))
	most := min(max(s.limit(), rows*growth), chunkRows)
	if rows < s.limit() && affordable >= float64(2*rows) { // a short statement does not show what a full one costs
		s.rows = max(s.limit(), min(most, int(min(affordable, chunkRows))))
		return
	}
	s.rows, s.slow = int(min(affordable, float64(most))), affordable < float64(most)
}

package source

import "testing"

// Each producer writes to its own partition in event-time order. It goes offline at random, and then sends what it has buffered.
func TestRowsThatAreLateAfterAnOutageAreOverdue(t *testing.T) {
	late := 0
	for seed := range uint64(40) {
		sources, partitions := 1+int(seed%2), 1+int(seed/2%3)
		s := newSimulation(t, seed, sources, partitions)
		s.start(min(2, partitions), min(2, partitions))
		sent, offlineUntil := make([]int64, sources*partitions), make([]int64, sources*partitions)
		for tick := range 120 {
			for p := range sent {
				if s.rng.IntN(30) == 0 {
					offlineUntil[p] = s.now + s.rng.Int64N(100*second)
				}
				for ; s.now >= offlineUntil[p] && sent[p] <= int64(tick); sent[p]++ {
					s.publish(p/partitions, p%partitions, (1000+2*sent[p])*second)
				}
			}
			s.run(2 * second)
			if s.rng.IntN(20) == 0 {
				s.stop()
				s.start(min(2, partitions), 1)
			}
		}
		if late += s.late; s.overdue != s.late {
			t.Errorf("seed %d: %d rows are late, but %d are overdue", seed, s.late, s.overdue)
		}
	}
	if late == 0 {
		t.Error("no outage has made a row late")
	}
}

func TestRowsThatAreOutOfOrderInTheirPartitionAreNotOverdue(t *testing.T) {
	s := newSimulation(t, 1, 1, 2)
	s.start(2, 1)
	s.publish(0, 0, 100*second)
	s.publish(0, 1, 200*second)
	s.run(30 * second)
	s.publish(0, 0, 50*second)
	s.publish(0, 1, 150*second)
	s.run(5 * second)
	if s.late != 2 || s.overdue != 0 {
		t.Errorf("%d rows are late and %d overdue, want 2 and 0", s.late, s.overdue)
	}
}

func TestTheEarlierRowsOfAPartitionThatIsAddedDuringARestartAreOverdue(t *testing.T) {
	s := newSimulation(t, 1, 1, 1)
	s.start(1, 1)
	s.publish(0, 0, 100*second)
	s.run(2 * second)
	s.stop()
	s.logs[0], s.read[0] = append(s.logs[0], nil), append(s.read[0], 0)
	s.publish(0, 1, 50*second)
	s.start(1, 1)
	if s.run(2 * second); s.late != 1 || s.overdue != 1 {
		t.Errorf("%d rows are late and %d overdue, want 1 and 1", s.late, s.overdue)
	}
}

func TestTheResultsOfRowsThatWereBufferedWhileTheirSourceWasIdleAreOverdue(t *testing.T) {
	for _, chained := range []bool{false, true} {
		s := newSimulation(t, 1, 2, 1)
		s.start(1, 1)
		s.trackers[0].ChainedTimeOperators = chained
		s.publish(0, 0, 100*second)
		for i := range int64(40) {
			s.publish(1, 0, (100+i)*second)
			s.run(2 * second)
		}
		passed := s.watermark
		s.publish(0, 0, 200*second)
		s.run(2 * second)
		if latest, ok := s.trackers[0].Overdue(); passed < 130*second || (ok && latest >= passed) != chained {
			t.Errorf("chained %t: the watermark has passed %d, and rows are overdue up to %d", chained, passed, latest)
		}
	}
}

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

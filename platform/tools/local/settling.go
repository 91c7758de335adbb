package local

import "github.com/weirstream/weir/platform/engine/runtime"

// settling brings the functions of a run to their end once nothing moves.
type settling struct {
	tasks []*runtime.Task // of the cycle
	rests []runtime.Rest
	sent  []uint64
}

func newSettling(tasks []*runtime.Task) *settling {
	s := &settling{}
	for _, t := range tasks {
		if t.Cyclic() {
			s.tasks = append(s.tasks, t)
		}
	}
	s.rests, s.sent = make([]runtime.Rest, len(s.tasks)), make([]uint64, len(s.tasks))
	return s
}

// look gives the tasks the order that follows from how they stand; false once
// there is none to come.
func (s *settling) look() bool {
	if len(s.tasks) == 0 {
		return false
	}
	for i, t := range s.tasks {
		s.rests[i] = t.Rest()
	}
	for i, t := range s.tasks { // after all rests: see runtime.Quiet
		s.sent[i] = t.Sent()
	}
	order := runtime.Quiet(s.rests, s.sent)
	if order != runtime.GoOn {
		for _, t := range s.tasks {
			t.Obey(order)
		}
	}
	return order != runtime.End
}

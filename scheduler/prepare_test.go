package scheduler

import (
	"fmt"
	"strings"
	"testing"
)

// Loading large state can take longer than any limit. The job keeps running while its worker reports progress, and moves once
// the worker has not reported for a long time.
func TestAJobKeepsRunningWhileStateIsLoadedForItsNextAttempt(t *testing.T) {
	s := &script{t: t, state: newCatalog(), core: New(), now: second}
	for line := range strings.Lines("worker w1 1\nlead\npipeline p widths=1\nready p1 1\nat 1200\nack p1 1 1\nmanifest p1 1\npipeline p widths=1\nhears p1 1") {
		s.line(strings.TrimSuffix(line, "\n"))
	}
	begun := s.now / second
	moves := func(until int64, getsOn bool) bool {
		for at := s.now/second + 1; at <= begun+until; at++ {
			s.line(fmt.Sprintf("at %d", at*1000))
			s.line("seen 1")
			if getsOn && at%10 == 0 {
				s.line("hears p1 1")
			}
		}
		return strings.Contains(s.out.String(), "is stopping")
	}
	const limit = PrepareLimit / second
	if moves(3*limit, true) {
		t.Fatalf("it has moved while state was loaded:\n%s", s.out.String())
	}
	if moves(4*limit-15, false) {
		t.Fatal("it has moved too soon after the last word")
	}
	if !moves(4*limit+5, false) {
		t.Fatalf("it waits for a worker that says nothing any more:\n%s", s.out.String())
	}
}

package catalog

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// inState is a catalog with one pipeline whose job stands in a state, everything published.
func inState(state JobState) *State {
	s := New()
	s.keep(&Pipeline{
		UID: "p1", Namespace: "default", Name: "p", Desired: DesiredRunning,
		Current: Revision{Number: 1, Graph: testDigest(0), Spec: testDigest(1), Widths: []int{1}, Delivery: ExactlyOnce},
		Job:     Job{State: state, Attempt: 3, Regions: []uint64{3}, Revision: 1},
	})
	return s
}

var allStates = []JobState{JobCreated, JobStarting, JobRunning, JobRestarting, JobStopping, JobDraining, JobStopped, JobFailed, JobFinished, JobDormant}

func TestAJobTakesNoStepThatIsNotInTheTable(t *testing.T) {
	for _, from := range allStates {
		for _, to := range allStates {
			_, _, err := inState(from).Apply(&SetJobState{At: 1, UID: "p1", Attempt: 3, To: to})
			legal := slices.Contains(transitions[from], to) && to != JobStarting && to != JobDormant
			var illegal *IllegalTransitionError
			switch {
			case legal && err != nil:
				t.Errorf("%s to %s: %v", from, to, err)
			case !legal && (!errors.As(err, &illegal) || illegal.From != from || illegal.To != to || !strings.Contains(err.Error(), string(from))):
				t.Errorf("%s to %s: %v", from, to, err)
			}
		}
	}
}

func TestEveryStateLeadsBackToARunningJob(t *testing.T) {
	for _, from := range allStates {
		reached := []JobState{from}
		for i := 0; i < len(reached); i++ {
			for _, to := range transitions[reached[i]] {
				if !slices.Contains(reached, to) {
					reached = append(reached, to)
				}
			}
		}
		if !slices.Contains(reached, JobRunning) || !slices.Contains(reached, JobStopped) {
			t.Errorf("from %s only %v can be reached", from, reached)
		}
	}
}

func TestAUserStartsAFailedJobAgainByAWordOrByANewRevision(t *testing.T) {
	for name, c := range map[string]Command{
		"a word":         &SetDesired{At: 9, UID: "p1", Desired: DesiredRunning},
		"a new revision": &ApplyPipeline{At: 9, Namespace: "default", Name: "p", Revision: Revision{Graph: testDigest(5), Spec: testDigest(1), Widths: []int{1}, Delivery: ExactlyOnce}},
	} {
		next, _, err := inState(JobFailed).Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		p, _ := next.Pipeline("p1")
		if p.Job.State != JobRestarting || p.Job.Runs(0) {
			t.Errorf("%s: the job is %s, regions %v", name, p.Job.State, p.Job.Regions)
		}
	}
	// Applying what is current already is no such word.
	s := inState(JobFailed)
	p, _ := s.Pipeline("p1")
	next, r, err := s.Apply(&ApplyPipeline{At: 9, Namespace: "default", Name: "p", Revision: p.Current})
	if err != nil || next != s || !r.Unchanged {
		t.Errorf("applied again: %+v, %v", r, err)
	}
}

func TestANewPipelineMaySleepUntilTheFirstRecord(t *testing.T) {
	rev := Revision{Graph: testDigest(5), Spec: testDigest(1), Widths: []int{1}, Delivery: ExactlyOnce, SleepMs: 10}
	awake := rev
	awake.SleepMs = 0
	for name, c := range map[string]*ApplyPipeline{
		"sleeps":  {Revision: rev, Asleep: true},
		"stopped": {Revision: rev, Asleep: true, Desired: DesiredStopped},
		"never":   {Revision: awake, Asleep: true},
		"starts":  {Revision: rev},
	} {
		c.Namespace, c.Name, c.At = DefaultNamespace, name, 7
		s, r, err := New().Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		p, _ := s.Pipeline(r.UID)
		if slept := p.Job.State == JobDormant; slept != (name == "sleeps") || !slept && p.Job.State != JobCreated {
			t.Errorf("%s: the job is %s", name, p.Job.State)
		}
		if name != "sleeps" {
			continue
		}
		if p.Shown() != JobRunning || p.Job.Revision != p.Current.Number || p.Job.Since != 7 {
			t.Errorf("it is %s, %+v", p.Shown(), p.Job)
		}
		s, w, err := s.Apply(&RegisterWorker{At: 8, ID: "w", Slots: 1})
		if err == nil {
			s, _, err = s.Apply(&StartAttempt{At: 9, UID: r.UID, Attempt: 1, Revision: 1, Slots: SlotsOf([]uint64{w.Number})})
		}
		if err != nil {
			t.Fatal(err)
		}
		if p, _ = s.Pipeline(r.UID); p.Job.State != JobStarting || p.Shown() != JobRunning || !p.Job.Runs(0) {
			t.Errorf("woken it is %s, %+v", p.Shown(), p.Job)
		}
	}
}

func TestAJobThatIsChangedWhileItDrainsRunsAgain(t *testing.T) {
	for _, c := range []struct {
		revision uint64
		desired  Desired
		want     JobState
	}{{1, DesiredRunning, JobFinished}, {2, DesiredRunning, JobRestarting}, {2, DesiredStopped, JobFinished}} {
		s := inState(JobDraining)
		s.Settings.Level = 48
		p, _ := s.Pipeline("p1")
		p.Current.Number, p.Desired = c.revision, c.desired
		s, _, err := s.Apply(&SetJobState{At: 1, UID: "p1", Attempt: 3, To: JobFinished})
		if err != nil {
			t.Fatal(err)
		}
		if p, _ = s.Pipeline("p1"); p.Job.State != c.want {
			t.Errorf("%+v: the job is %s", c, p.Job.State)
		}
	}
}

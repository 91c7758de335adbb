package replay

import (
	"cmp"
	"slices"
)

// Unnumbered is the number of a step that is not in a journal yet.
const Unnumbered = -1

// completion is outdated if its step has since been retried.
type completion struct {
	order int
	step  *Step
}

// Index numbers the steps and sorts their completions. Call it after decoding or truncating a workflow's journal.
func (j *Journal) Index() {
	j.completions = nil
	for number, s := range j.Steps {
		if s.Number = number; s.Order > 0 {
			j.completions = append(j.completions, completion{s.Order, s})
		}
	}
	slices.SortFunc(j.completions, func(a, b completion) int { return cmp.Compare(a.order, b.order) })
}

// Complete appends the completion of a step. The handler's clock never decreases, even if now does.
func (j *Journal) Complete(s *Step, now int64) {
	j.Completed, j.Latest = j.Completed+1, max(j.Latest, j.Clock, now)
	s.Order, s.Resumed = j.Completed, j.Latest
	j.completions = append(j.completions, completion{s.Order, s})
}

// started reports whether a step is pending or has a completion that the handler will receive.
func (s *Step) started() bool { return s.Pending || s.Order > 0 && !s.Retrying }

// Dropped reports whether the latest call has withdrawn the step.
func (s *Step) Dropped() bool { return s.dropped }

// Repeated reports whether the latest call has issued the step.
func (s *Step) Repeated() bool { return s.repeated }
